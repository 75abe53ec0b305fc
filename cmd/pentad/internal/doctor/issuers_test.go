package doctor

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/internal/control/checkup"
)

func TestAServerThatWouldRefuseTokensFails(t *testing.T) {
	const url = "https://sso.example"
	for want, c := range map[string]struct {
		issuers []checkup.Issuer
		fails   bool
	}{
		"which other servers accept": {nil, true},
		"publishes no key":           {[]checkup.Issuer{{URL: url}}, true},
		"other rules":                {[]checkup.Issuer{{URL: url, Keys: 1, Rules: "other"}}, true},
		"from 3h0m0s ago":            {[]checkup.Issuer{{URL: url, Error: "EOF", Keys: 1, Age: 3 * time.Hour}}, false},
		"has no key":                 {[]checkup.Issuer{{URL: url, Error: "EOF"}}, true},
		"last known keys":            {[]checkup.Issuer{{URL: url, Error: "EOF", Keys: 1}}, false},
	} {
		r, out := &report{}, &strings.Builder{}
		r.issuers([]*asked{
			{name: "a", checkup: checkup.Server{Issuers: []checkup.Issuer{{URL: url, Keys: 1}}}},
			{name: "b", checkup: checkup.Server{Issuers: c.issuers}},
		})
		if err := writeReport(out, r); err != nil || !strings.Contains(out.String(), want) || (r.err() != nil) != c.fails {
			t.Errorf("want %q, got %v, %v:\n%s", want, err, r.err(), out)
		}
	}
}

func TestAConsoleWhoseClientIsRefusedFails(t *testing.T) {
	r := &report{}
	r.issuers([]*asked{{name: "a", checkup: checkup.Server{ConsoleError: "invalid_client"}}})
	if r.err() == nil {
		t.Error("the report has no failure")
	}
}
