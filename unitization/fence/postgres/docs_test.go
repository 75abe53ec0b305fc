package postgres_test

import (
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/unitization/fence/postgres"
)

// The page is read before the tests with real servers give up root and leave this folder.
var page, errPage = os.ReadFile("../../../docs/guides/connect/stores/postgres.md")

// block returns the first block of code in a language from the docs.
func block(t *testing.T, language string) string {
	t.Helper()
	_, rest, found := strings.Cut(string(page), "```"+language+"\n")
	if !found {
		t.Fatalf("the docs have no block of %s (%v)", language, errPage)
	}
	code, _, _ := strings.Cut(rest, "```")
	return code
}

func TestTheDocsShowTheSetupSQL(t *testing.T) {
	if got := block(t, "sql"); got != postgres.SetupSQL {
		t.Errorf("the docs have\n%s\nwant\n%s", got, postgres.SetupSQL)
	}
}
