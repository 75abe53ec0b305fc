package oracle

import (
	"strings"
	"testing"
)

func TestSuperReadOnlyIsPersistedBesideTheOperatorsSettings(t *testing.T) {
	for text, want := range map[string]string{
		``: `"mysql_dynamic_variables":{"super_read_only"`,
		`{"Version":2,"mysql_dynamic_variables":{"back_log":{"Value":"9"}}}`: `{"back_log":{"Value":"9"},"super_read_only"`,
		`{"Version":1,"mysql_server":{"back_log":{"Value":"9"}}}`:            `"mysql_server":{"back_log":{"Value":"9"},"super_read_only"`,
	} {
		got, err := withClosed([]byte(text))
		if err != nil || isClosed([]byte(text)) || !isClosed(got) || !strings.Contains(string(got), want) {
			t.Errorf("%s: got %s and %v, want %s", text, got, err, want)
		}
	}

	for _, damaged := range []string{`{`, `null`, `{"mysql_dynamic_variables":null}`, `{"mysql_dynamic_variables":[]}`} {
		if got, err := withClosed([]byte(damaged)); err == nil {
			t.Errorf("%s: got %s, want an error", damaged, got)
		}
	}
}
