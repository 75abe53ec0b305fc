package applications

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	// contentPrefix and a digest are the name of one release on the Shelf. bundlePrefix and a number are that of several.
	contentPrefix, bundlePrefix = "pentad-release-", "pentad-releases-"
	// Releases of up to maxBundled bytes share values of up to maxBundle bytes, so that one write stores many.
	maxBundled, maxBundle = 8 << 10, 32 << 10
)

// bundle has encoded releases by their digests.
type bundle map[string][]byte

// unknownBundle stands for a value that is damaged, or whose last write has failed. It equals no bundle that is wanted.
var unknownBundle = bundle{"": nil}

func (b bundle) size() (n int) {
	for _, encoded := range b {
		n += len(encoded)
	}
	return n
}

func (b bundle) equal(other bundle) bool { return maps.EqualFunc(b, other, bytes.Equal) }

// encode returns the value to store under a name, or nil for an empty bundle.
func (b bundle) encode(name string) []byte {
	if digest, alone := strings.CutPrefix(name, contentPrefix); alone || len(b) == 0 {
		return b[digest]
	}
	value, _ := json.Marshal(b) // it has only strings and bytes
	return value
}

// decodeBundle reverses encode. It returns nil for a name that has no releases. Callers check each release against its digest.
func decodeBundle(name string, value []byte) bundle {
	if digest, alone := strings.CutPrefix(name, contentPrefix); alone {
		return bundle{digest: value}
	}
	if !strings.HasPrefix(name, bundlePrefix) {
		return nil
	}

	var b bundle
	if json.Unmarshal(value, &b) != nil || len(b) == 0 {
		return unknownBundle
	}
	return b
}

// arrange returns the bundles that hold the wanted releases, by name. A stored release stays where it is.
// The result has every stored name, with an empty bundle if it must be deleted.
func arrange(stored map[string]bundle, wanted bundle) map[string]bundle {
	next, rest := map[string]bundle{}, maps.Clone(wanted)
	var changed, unchanged []string
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		next[name] = bundle{}
		for digest, encoded := range stored[name] {
			if want, ok := rest[digest]; ok && bytes.Equal(encoded, want) {
				next[name][digest] = want
				delete(rest, digest)
			}
		}

		switch {
		case !strings.HasPrefix(name, bundlePrefix):
		case len(next[name]) < len(stored[name]):
			changed = append(changed, name)
		default:
			unchanged = append(unchanged, name)
		}
	}

	open := append(changed, unchanged...) // a release that replaces another one takes its place, in the same write
	for digest, encoded := range rest {
		if len(encoded) > maxBundled {
			next[contentPrefix+digest] = bundle{digest: encoded}
			continue
		}

		for len(open) > 0 && next[open[0]].size()+len(encoded) > maxBundle {
			open = open[1:]
		}
		for i := 0; len(open) == 0; i++ {
			if name := bundlePrefix + strconv.Itoa(i); next[name] == nil {
				next[name], open = bundle{}, []string{name}
			}
		}
		next[open[0]][digest] = encoded
	}
	return next
}
