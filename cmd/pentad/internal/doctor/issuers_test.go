package doctor

import (
	"strings"
	"testing"

	"pentad.dev/pentad/internal/checkup"
)

func TestAServerThatWouldRefuseTokensFails(t *testing.T) {
	const url = "https://sso.example"
	for want, c := range map[string]struct {
		issuers []checkup.Issuer
		fails   bool
	}{
		"which other servers accept": {nil, true},
		"publishes no key":           {[]checkup.Issuer{{URL: url}}, true},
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
