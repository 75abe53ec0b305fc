package load

import "encoding/json"

// A load feed also has one record with the cells whose guards ask its relay for permits, as a JSON array. Older relays don't write it.
const kindGuards = "guards"

// SetGuarded replaces these cells in the feed.
func (w *Writer) SetGuarded(cells []string) error { return w.setJSON(kindGuards, cells) }

// Guarded has the cells in which a guard runs. It is nil if that is unknown.
type Guarded map[string]bool

// Lacks reports whether no relay hears a guard of the cell.
func (g Guarded) Lacks(cell string) bool { return g != nil && !g[cell] }

// guarded returns nil unless every relay reports its guards, because a guard may use any relay.
func (r *Reader) guarded() (all Guarded) {
	for _, id := range r.set.IDs() {
		log, held := r.set.Get(id)
		if !held {
			continue
		}
		var cells []string
		if record, ok := log.Get(kindGuards, kindGuards); !ok || json.Unmarshal(record.Value, &cells) != nil {
			return nil
		}
		if all == nil {
			all = Guarded{}
		}
		for _, cell := range cells {
			all[cell] = true
		}
	}
	return all
}
