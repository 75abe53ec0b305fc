// Package mismatch explains a setting of a Registry that matches nothing: it names the setting, and the most similar things that exist.
package mismatch

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"regexp"
	"slices"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/elide"
)

// shown limits the items of a list in a message.
const shown = 5

// Surveyor is a registry.Client that can look outside its layout. The reader asks it while the layout has no service.
type Surveyor interface {
	// Survey says which settings find nothing, and what the registry has instead. Every viewer of the API can read the text.
	Survey(ctx context.Context) (string, error)
}

// Patterns finds the patterns of services that match nothing. It is not safe for concurrent use.
type Patterns[V any] struct {
	// Field has the patterns, and Place has the services, such as "the registry".
	Field, Place string
	List         []string
	// Kind is the type of the registry, if the names are its native ones.
	Kind v1alpha1.RegistryType
	// matched has the name that each pattern matched last, so that most calls need no search.
	matched map[string]string
}

// Explain returns a message, or "" if each pattern matches a key of selected. others are the names that no pattern selects.
func (p *Patterns[V]) Explain(selected map[string]V, others map[string]struct{}) string {
	var missing []string
	for _, pattern := range p.List {
		if len(missing) < shown && !p.matches(pattern, selected) {
			missing = append(missing, pattern)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	all := slices.AppendSeq(slices.Collect(maps.Keys(selected)), maps.Keys(others))
	return fmt.Sprintf("%s: no service matches %s, and %s has %s",
		p.Field, Nearest("", slices.Values(missing)), p.Place, Nearest(missing[0], slices.Values(all)))
}

func (p *Patterns[V]) matches(pattern string, names map[string]V) bool {
	if _, ok := names[cmp.Or(p.matched[pattern], pattern)]; ok {
		return true
	}
	for name := range names {
		if registry.MatchNative(p.Kind, []string{pattern}, name) {
			if p.matched == nil {
				p.matched = map[string]string{}
			}
			p.matched[pattern] = name
			return true
		}
	}
	return false
}

// Nearest quotes the names that are most similar to wanted, and counts the rest. The result doesn't depend on the order of the names.
func Nearest(wanted string, names iter.Seq[string]) string {
	type candidate struct {
		name  string
		score int
	}
	var best []candidate
	total := 0
	for name := range names {
		c := candidate{name, similarity(wanted, name)}
		i, _ := slices.BinarySearchFunc(best, c, func(a, b candidate) int { return cmp.Or(b.score-a.score, cmp.Compare(a.name, b.name)) })
		total++
		best = slices.Insert(best, i, c)[:min(total, shown)]
	}
	var quoted []string
	for _, c := range best {
		quoted = append(quoted, fmt.Sprintf("%.80q", c.name))
	}
	return cmp.Or(elide.Join(quoted, total), "none")
}

// similarity counts the equal bytes at the start and at the end, ignoring the case of ASCII letters. One typo leaves most of them equal.
func similarity(a, b string) (n int) {
	const lower = 'a' - 'A'
	limit := min(len(a), len(b))
	for n < limit && a[n]|lower == b[n]|lower {
		n++
	}
	for back := 1; n < limit && a[len(a)-back]|lower == b[len(b)-back]|lower; back++ {
		n++
	}
	return n
}

// keyPrefix matches the first one or two words of a key, each with its separator.
var keyPrefix = regexp.MustCompile(`^/?([A-Za-z][a-z._-]{0,19}[0-9]?[/:]){1,2}`)

// KeyPrefixes is like Nearest for the keys of a database. It shows only their first words, because the keys of other programs can contain
// secrets, such as the IDs of sessions.
func KeyPrefixes(wanted string, keys []string) string {
	prefixes := map[string]bool{}
	for _, key := range keys {
		prefixes[keyPrefix.FindString(key)+"…"] = true
	}
	return Nearest(wanted, maps.Keys(prefixes))
}
