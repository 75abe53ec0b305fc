// Package applications carries orders and the content of releases to the part of an agent that applies them, and its reports back. See DESIGN.md.
package applications

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/feed"
)

const (
	// pages is the number of values over which the stored orders are spread, so that a change rewrites few of them. Stored data depends on it.
	pages = 16
	// maxPage limits a page after decompression, in bytes.
	maxPage = 64 << 20
	// storeWithin is how long a change that needn't be stored first waits for another write of its page.
	storeWithin = 2 * time.Second
)

// Shelf keeps values for the agent's next process. Put deletes the value if it is nil.
type Shelf interface {
	Load(ctx context.Context) (map[string][]byte, error)
	Put(ctx context.Context, name string, value []byte) error
}

// orders has orders by their keys without the cluster. An Order is never modified.
type orders map[string]*application.Order

// sameWork reports whether two orders ask the same of the cluster's objects. Both may be nil.
func sameWork(a, b *application.Order) bool {
	return a == b || a != nil && b != nil && a.Hash() == b.Hash() && a.Provisional == b.Provisional
}

// page is a set of orders as of a position of the intent.
type page struct {
	At     feed.Position `json:"at"`
	Orders orders        `json:"orders"`
}

// intent has the cluster's orders as of a position. A page that a batch doesn't change keeps its pointer, so the work for a batch doesn't
// grow with the number of applications. An order that must not be carried out is nil: the one before it stays in force.
type intent struct {
	at    feed.Position
	pages [pages]*orders
}

func (o *orders) get() orders {
	if o == nil {
		return nil
	}
	return *o
}

func (in *intent) order(key string) *application.Order { return in.pages[pageOf(key)].get()[key] }

// after returns the intent after a batch.
func (in *intent) after(b feed.Batch, cluster string, log *slog.Logger) *intent {
	next := &intent{at: b.To}
	if !b.Reset {
		next.pages = in.pages
	}

	for _, r := range b.Records {
		key, own := strings.CutPrefix(r.Key, cluster+"/")
		if r.Kind != application.KindAssignment || !own {
			continue
		}
		i := pageOf(key)
		if next.pages[i] == nil || next.pages[i] == in.pages[i] {
			copied := orders{}
			maps.Copy(copied, next.pages[i].get())
			next.pages[i] = &copied
		}

		changed := *next.pages[i]
		if r.Value == nil {
			delete(changed, key)
			continue
		}
		changed[key] = nil
		order, err := application.DecodeOrder(r.Key, r.Value)
		if err != nil {
			log.Error("can't use a record of the intent; the last good one stays in force", "kind", r.Kind, "key", r.Key, "error", err)
		} else if order.Incarnation == "" || order.Incarnation == strconv.FormatUint(b.To.Incarnation, 10) { // otherwise it comes from a backup
			changed[key] = &order
		}
	}
	return next
}

func (p page) encode() []byte {
	text, _ := json.Marshal(p) // it has only strings and numbers
	return manifest.Compress(text)
}

func decodePage(value []byte) (p page, err error) {
	r, err := gzip.NewReader(bytes.NewReader(value))
	if err != nil {
		return page{}, err
	}
	text, err := io.ReadAll(io.LimitReader(r, maxPage))
	if err == nil {
		err = json.Unmarshal(text, &p)
	}
	if err != nil {
		return page{}, err
	}
	maps.DeleteFunc(p.Orders, func(_ string, o *application.Order) bool { return o == nil })
	return p, nil
}

// pageOf puts all orders of an application on one page, so that they come into force together.
func pageOf(key string) uint32 {
	name, _, _ := strings.Cut(key, "/")
	return crc32.ChecksumIEEE([]byte(name)) % pages
}

func pageName(i int) string { return fmt.Sprintf("pentad-orders-%d", i) }

// book has the orders in force. An order that changes the cluster comes into force only after it is stored, so no later process goes
// back to an earlier one.
type book struct {
	// shelf is nil in an agent that doesn't deploy.
	shelf  Shelf
	sheets [pages]sheet
}

// sheet is the state of one page.
type sheet struct {
	at feed.Position
	// inForce is replaced, and never changed. It was made from source, a page of the intent, unless followed is false.
	inForce, source *orders
	followed        bool
	// stored is what the Shelf has. It may lack changes that can wait; the oldest of them is from the time since.
	stored orders
	since  time.Time
	// failed is the error of the last write. Such a write may have been applied.
	failed error
}

func (b *book) restore(values map[string][]byte, log *slog.Logger) {
	for i := range b.sheets {
		value, ok := values[pageName(i)]
		if !ok {
			continue
		}
		p, err := decodePage(value)
		if err != nil {
			log.Error("stored orders are damaged: their applications wait for a server", "name", pageName(i), "error", err)
		}
		b.sheets[i] = sheet{at: p.At, inForce: &p.Orders, stored: p.Orders, failed: err}
	}
}

// update brings the wanted orders into force. It returns the reason for each key whose order has to wait.
func (b *book) update(ctx context.Context, wanted *intent) map[string]error {
	for _, s := range b.sheets {
		if wanted.at.IsZero() || wanted.at.Incarnation == s.at.Incarnation && wanted.at.Before(s.at) {
			return nil // no server has answered, or only one that is behind
		}
	}

	var next [pages]orders
	var writes sync.WaitGroup
	for i := range b.sheets {
		s := &b.sheets[i]
		overdue := !s.since.IsZero() && time.Since(s.since) >= storeWithin
		if s.followed && s.source == wanted.pages[i] && s.failed == nil && !overdue {
			s.at = wanted.at
			continue
		}

		next[i] = s.following(wanted.pages[i].get())
		switch {
		case b.shelf == nil, s.failed == nil && maps.EqualFunc(next[i], s.stored, sameWork):
			s.stored, s.since = next[i], time.Time{}
		case s.failed == nil && !overdue && s.mayWait(next[i]):
			s.since = cmp.Or(s.since, time.Now())
		default:
			writes.Go(func() {
				if s.failed = b.shelf.Put(ctx, pageName(i), page{At: wanted.at, Orders: next[i]}.encode()); s.failed == nil {
					s.stored, s.since = next[i], time.Time{}
				}
			})
		}
	}
	writes.Wait()

	waiting := map[string]error{}
	for i, all := range next {
		switch s := &b.sheets[i]; {
		case all == nil:
		case s.failed == nil:
			s.at, s.inForce, s.source, s.followed = wanted.at, &all, wanted.pages[i], true
		default:
			for key, order := range all {
				if !sameWork(order, s.inForce.get()[key]) {
					waiting[key] = fmt.Errorf("the agent can't store the new order in its cluster: %w", s.failed)
				}
			}
		}
	}
	return waiting
}

// following returns the orders that a page of the intent asks for.
func (s *sheet) following(wanted orders) orders {
	next := orders{}
	for key, order := range wanted {
		if order = cmp.Or(order, s.inForce.get()[key]); order != nil {
			next[key] = order
		}
	}
	return next
}

// mayWait reports whether a process that has only the stored orders would undo nothing that the next ones do.
func (s *sheet) mayWait(next orders) bool {
	for key := range s.stored {
		if next[key] == nil {
			return false
		}
	}

	for key, order := range next {
		stored := s.stored[key]
		if stored == order {
			continue
		}
		if stored == nil {
			stored = new(*order)
			stored.Assignment = v1alpha1.Assignment{Cluster: order.Cluster}
		}

		// A dry run changes nothing, and a provisional order only deletes less.
		harmless := *order
		harmless.Provisional = order.Provisional || stored.Provisional
		if !order.Pull {
			harmless.Next = stored.Next
		}
		if !sameWork(&harmless, stored) {
			return false
		}
	}
	return true
}

// inForce returns the orders in force, by page. A page may be nil.
func (b *book) inForce() (all [pages]*orders) {
	for i, s := range b.sheets {
		all[i] = s.inForce
	}
	return all
}
