package doctor

import (
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/internal/control/checkup"
)

// issuers says whether each server can verify the tokens that any server accepts.
func (r *report) issuers(servers []*asked) {
	const guide = "see docs/guides/access/sign-on.md#when-the-provider-is-down"
	var urls []string
	for _, s := range servers {
		for _, issuer := range s.checkup.Issuers {
			urls = append(urls, issuer.URL)
		}
		if problem := s.checkup.ConsoleError; problem != "" {
			r.on("sign-on", s.name).add(failed, "nobody can sign in to its console: "+problem,
				"correct console.clientID or the secret in console.clientSecretFile, and restart the server")
		}
	}
	slices.Sort(urls)
	for _, url := range slices.Compact(urls) {
		var first, rules string
		for _, s := range servers {
			t := r.on("sign-on", s.name)
			i := slices.IndexFunc(s.checkup.Issuers, func(issuer checkup.Issuer) bool { return issuer.URL == url })
			if i < 0 {
				t.add(failed, "refuses the tokens of "+url+", which other servers accept", "give all servers the same issuers")
				continue
			}
			issuer := s.checkup.Issuers[i]
			if first == "" {
				first, rules = s.name, issuer.Rules
			} else if issuer.Rules != rules {
				t.add(failed, fmt.Sprintf("has other rules for %s than %s, so a user may have two names, or other rights", url, first),
					"give all servers the same audiences, claimMappings and validation rules")
			}
			switch {
			case issuer.Error == "" && issuer.Keys == 0:
				t.add(failed, url+" publishes no key for signatures", "let the provider sign with RSA or ECDSA")
			case issuer.Keys == 0:
				t.add(failed, fmt.Sprintf("has no key of %s, and refuses its tokens: %s", url, issuer.Error), guide)
			case issuer.Error != "":
				t.add(warning, fmt.Sprintf("uses the last known keys of %s, from %s ago, even if they were withdrawn since: %s",
					url, issuer.Age.Round(time.Second), issuer.Error), guide)
			default:
				t.ok("has saved the current keys of %s", url)
			}
		}
	}
}
