package headers

import (
	"regexp"
	"strings"
	"testing"

	"pentad.dev/pentad/unitization/route"
)

func TestAliasesAreAllOtherSpellingsOfTrustedHeaders(t *testing.T) {
	alias := regexp.MustCompile("^(?:" + Aliases() + ")$")
	for _, name := range append(route.OverrideHeaders(), "x-pentad-shard", "x-pentad-timeout-ms", "x-forwarded-client-cert", "content-length") {
		words := strings.Split(name, "-")
		for choice := range 1 << (len(words) - 1) {
			spelling := words[0]
			for i, word := range words[1:] {
				spelling += string("-_"[choice>>i&1]) + word
			}
			if got, want := alias.MatchString(spelling), spelling != name; got != want {
				t.Errorf("%s is an alias: got %t, want %t", spelling, got, want)
			}
		}
	}
	for _, name := range []string{"api_key", "x_api_key", "x-amz-meta-a_b", "content_types"} {
		if alias.MatchString(name) {
			t.Errorf("%s counts as an alias", name)
		}
	}
}
