// Package headers has the rules for HTTP headers on which rendered listeners and those in bootstraps must agree.
package headers

import (
	"strings"

	"pentad.dev/pentad/unitization/route"
)

// Limits of the headers of a message. Envoy's default is 100 fields, and over HTTP/2 each cookie is one (RFC 9113, section 8.2.3). Browsers
// keep up to 180 cookies for a domain.
const (
	// EdgeCount and EdgeKiB apply to requests from outside.
	EdgeCount, EdgeKiB = 1000, 60
	// InnerCount and InnerKiB apply to all other hops. They leave room for the headers that proxies add.
	InnerCount, InnerKiB = 1100, 96
)

// Aliases returns a regular expression for the names in lower case that have _ in place of a - of a trusted header. Servers that follow
// CGI don't distinguish the two (RFC 3875, section 4.1.18). So such a header could choose a shard, a method or an identity past the checks.
func Aliases() string {
	trusted := append(route.OverrideHeaders(), "x-pentad-", "x-envoy-", "x-forwarded-", "x-real-ip", "content-length", "content-type", "transfer-encoding")
	var all []string
	for _, name := range trusted {
		if strings.HasSuffix(name, "-") { // a prefix
			name += ".*"
			all = append(all, name+"_.*")
		}
		for i, c := range name {
			if c == '-' { // the first _ is here
				all = append(all, name[:i]+"_"+strings.ReplaceAll(name[i+1:], "-", "[-_]"))
			}
		}
	}
	return strings.Join(all, "|")
}
