package writer

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// A removal is large if it has more than smallRemoval entries, and at least one in largeShare of all.
	smallRemoval, largeShare = 10, 5
	// removalWindow is the time in which deletions count as one removal, at the pace 1.
	removalWindow = 10 * time.Second
	// codePeriod is how often the code of a removal changes. A code is valid in its own period and in the next one.
	codePeriod = time.Hour
)

// removal has the entries whose endpoints have left the catalog (rule 20).
type removal struct {
	// waiting has those that are still in the registry, and are not confirmed.
	waiting map[entryID]bool
	// deleted has the times of recent deletions that needed no confirmation.
	deleted []time.Time
	// spent is true once the spec's code has confirmed a removal.
	spent bool
}

func (c *core) recentlyDeleted(now time.Time) []time.Time {
	r := &c.removal
	for len(r.deleted) > 0 && now.Sub(r.deleted[0]) >= c.cfg.Pace.Of(removalWindow) {
		r.deleted = r.deleted[1:]
	}
	return r.deleted
}

// tooLarge reports whether the withdrawn entries must wait for an operator.
func (c *core) tooLarge(now time.Time) bool {
	deleted := len(c.recentlyDeleted(now))
	n := len(c.removal.waiting) + deleted
	return n > smallRemoval && n*largeShare >= c.entries+deleted && !c.cfg.Broken.has(BreakConfirmation)
}

// code returns the value of confirmedRemoval that allows the present removal: its size, and the token of one of its entries.
//
// The code needs no stored state, so it survives a restart. It stays valid while other entries come and go, so an operator can confirm a
// removal in a busy estate. It becomes invalid when that entry is gone, when the removal has grown, and after two hours at most.
func (c *core) code(now time.Time) string {
	var first entryID
	for id := range c.removal.waiting {
		if first.service == nil || id.service.native < first.service.native ||
			id.service == first.service && id.address.Compare(first.address) < 0 {
			first = id
		}
	}
	if first.service == nil {
		return ""
	}
	return fmt.Sprintf("%d-%s", len(c.removal.waiting), c.token(first, now))
}

func (c *core) token(id entryID, now time.Time) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q %s %d", c.self, id.service.native, id.address, now.Truncate(codePeriod).Unix()))
	// The letter keeps YAML from reading the code as a number or a date.
	return "r" + hex.EncodeToString(sum[:5])
}

// confirm allows the present removal if the spec has its code, and reports whether it did.
func (c *core) confirm(now time.Time) bool {
	text, token, _ := strings.Cut(c.export.ConfirmedRemoval, "-")
	size, err := strconv.Atoi(text)
	if err != nil || c.removal.spent || len(c.removal.waiting)-size > max(smallRemoval, size/10) {
		return false
	}
	for id := range c.removal.waiting {
		if c.removal.spent = token == c.token(id, now) || token == c.token(id, now.Add(-codePeriod)); c.removal.spent {
			break
		}
	}
	if c.removal.spent {
		for id := range c.removal.waiting {
			id.service.records[id.address].confirmed = true
		}
		clear(c.removal.waiting)
	}
	return c.removal.spent
}
