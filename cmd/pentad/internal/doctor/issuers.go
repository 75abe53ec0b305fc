package doctor

import (
	"fmt"
	"slices"

	"pentad.dev/pentad/internal/checkup"
)

// issuers says whether each server can verify the tokens that any server accepts.
func (r *report) issuers(servers []*asked) {
	const guide = "see docs/guides/access/sign-on.md#when-the-provider-is-down"
	var urls []string
	for _, s := range servers {
		for _, issuer := range s.checkup.Issuers {
			urls = append(urls, issuer.URL)
		}
	}
	slices.Sort(urls)
	for _, url := range slices.Compact(urls) {
		for _, s := range servers {
			t := r.on("sign-on", s.name)
			i := slices.IndexFunc(s.checkup.Issuers, func(issuer checkup.Issuer) bool { return issuer.URL == url })
			if i < 0 {
				t.add(failed, "refuses the tokens of "+url+", which other servers accept", "give all servers the same issuers")
				continue
			}
			switch issuer := s.checkup.Issuers[i]; {
			case issuer.Error == "" && issuer.Keys == 0:
				t.add(failed, url+" publishes no key for signatures", "let the provider sign with RSA or ECDSA")
			case issuer.Keys == 0:
				t.add(failed, fmt.Sprintf("has no key of %s, and refuses its tokens: %s", url, issuer.Error), guide)
			case issuer.Error != "":
				t.add(warning, fmt.Sprintf("uses the last known keys of %s: %s", url, issuer.Error), guide)
			default:
				t.ok("has saved the current keys of %s", url)
			}
		}
	}
}
