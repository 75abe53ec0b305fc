package applications

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

// store makes the writes that lead to the wanted releases, and counts them.
func store(stored map[string]bundle, wanted bundle) (writes int) {
	for name, b := range arrange(stored, wanted) {
		if b.equal(stored[name]) {
			continue
		}
		writes++
		delete(stored, name)
		if value := b.encode(name); value != nil {
			stored[name] = decodeBundle(name, value)
		}
	}
	return writes
}

func TestSmallReleasesShareTheirWrites(t *testing.T) {
	stored, wanted := map[string]bundle{}, bundle{}
	for i := range 1000 {
		wanted[fmt.Sprint(i)] = make([]byte, 512)
	}
	if got := store(stored, wanted); got != 16 {
		t.Errorf("got %d writes for 1,000 releases, want 16", got)
	}

	delete(wanted, "7")
	wanted["next"] = make([]byte, 512)
	if got := store(stored, wanted); got != 1 {
		t.Errorf("got %d writes to replace a release, want 1", got)
	}
}

func TestTheShelfHasEachWantedReleaseOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	wanted := bundle{"early": []byte("from an agent without bundles")}
	stored := map[string]bundle{contentPrefix + "early": maps.Clone(wanted), bundlePrefix + "0": unknownBundle}

	for range 500 {
		digest := fmt.Sprint(random.IntN(40))
		wanted[digest] = bytes.Repeat([]byte{byte(random.Int())}, 1+random.IntN(maxBundled*5/4))
		delete(wanted, fmt.Sprint(random.IntN(80)))
		store(stored, wanted)

		got, count := bundle{}, 0
		for name, b := range stored {
			maps.Copy(got, b)
			count += len(b)
			if strings.HasPrefix(name, bundlePrefix) && b.size() > maxBundle {
				t.Fatalf("%s has %d bytes", name, b.size())
			}
		}
		if !got.equal(wanted) || count != len(wanted) || store(stored, wanted) > 0 {
			t.Fatalf("got %d releases in %d values, want %d and no further write", count, len(stored), len(wanted))
		}
	}
}

func FuzzDecodeBundle(f *testing.F) {
	const name = bundlePrefix + "0"
	f.Add(bundle{"digest": []byte("content")}.encode(name))
	f.Fuzz(func(t *testing.T, value []byte) {
		stored := map[string]bundle{name: decodeBundle(name, value)}
		if store(stored, bundle{}); len(stored) > 0 {
			t.Errorf("got %q without a wanted release", stored)
		}
	})
}
