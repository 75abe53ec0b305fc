package load

import (
	"encoding/json"

	"pentad.dev/pentad/federation/feed"
)

// A load feed also has one record with what its relay's guards report about load tests, as a JSON array. Older relays don't write it.
const kindAbilities = "abilities"

// Guards are the guards at one relay that report the same.
type Guards struct {
	Cell string `json:"cell"`
	// MarksFor is their service. It is empty if they don't check marks.
	MarksFor string `json:"marksFor,omitempty"`
	// LoadTest is the uid of the test in their rules.
	LoadTest string `json:"loadTest,omitempty"`
	Count    int    `json:"count"`
	// First is the name of one of them.
	First string `json:"first,omitempty"`
}

// SetGuards replaces the guards in the feed. If there are too many, the feed says that they are unknown.
func (w *Writer) SetGuards(all []Guards) error {
	if value, _ := json.Marshal(all); len(value) > feed.MaxValue {
		return w.setJSON(kindAbilities, "too many")
	}
	return w.setJSON(kindAbilities, all)
}

// Guards returns the guards of all relays. unknown says why some may be missing.
func (r *Reader) Guards() (all []Guards, unknown string) {
	for _, id := range r.set.IDs() {
		log, held := r.set.Get(id)
		if !held {
			continue
		}
		var some []Guards
		if record, ok := log.Get(kindAbilities, kindAbilities); ok && json.Unmarshal(record.Value, &some) == nil && r.silence(id) <= staleAfter {
			all = append(all, some...)
		} else {
			relay, _ := RelayOf(id)
			unknown = "relay " + relay + " doesn't report its guards: see `pentad status`"
		}
	}
	return all, unknown
}
