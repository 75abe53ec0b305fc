package load

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/federation/feed"
)

const (
	// staleAfter is the silence of a relay after which load is unknown.
	staleAfter = 5 * time.Second
	// goneAfter is the silence after which a relay no longer counts. A relay needs four heartbeats to leave a server that hangs.
	goneAfter = 12 * time.Second
	// leastReporting is the percentage of a center's relays and data planes that must report.
	leastReporting = 90
	// maxTotals limits the running totals of a server.
	maxTotals = 500_000
)

// sums adds up the feeds of all relays. It is pure, and not safe for concurrent use.
type sums struct {
	relays   map[feed.ID]*relaySums
	services map[string]*serviceSums
	// unused has the services that no relay mentions any more.
	unused map[string]bool
	// totals is the number of totals of all services, and limit is its maximum.
	totals, limit int
	// tracks is the number of tracks of all services. It has the same maximum.
	tracks int
}

type relaySums struct {
	at     feed.Position
	status Status
	// services has the services that the relay's feed mentions.
	services map[string]bool
	// unreadable has the error of each record that can't be used, by kind and key.
	unreadable map[[2]string]error
}

type serviceSums struct {
	latest map[*relaySums]calls
	// recent has the real calls of each relay's last step. early has those that early records have added since.
	recent, early map[*relaySums]map[Target]Counts
	totals        map[totalKey]Counts
	tracks        map[Track]Counts
	// overflow is true if calls were not counted, because the server has too many totals.
	overflow bool
}

type totalKey struct {
	from string
	Target
}

func newSums() *sums {
	return &sums{relays: map[feed.ID]*relaySums{}, services: map[string]*serviceSums{}, unused: map[string]bool{}, limit: maxTotals}
}

// apply adds a batch of a relay's feed. The first batch of a feed adds nothing to the totals: its calls may be old, or may have
// been counted before the relay was removed.
func (s *sums) apply(id feed.ID, b feed.Batch) {
	r, counted := s.relays[id]
	if !counted {
		r = &relaySums{services: map[string]bool{}, unreadable: map[[2]string]error{}}
		s.relays[id] = r
	}
	if b.To.Before(r.at) {
		return
	}
	r.at = b.To
	var missing map[string]bool
	if b.Reset {
		missing = maps.Clone(r.services)
		clear(r.unreadable)
	}
	for _, record := range b.Records { // the status first, because it names the center of the callers
		if record.Kind == kindRelay && record.Value != nil {
			status, err := decodeStatus(record.Value)
			if r.note(record, err); err == nil {
				r.status = status
			}
		}
	}
	for _, record := range b.Records {
		if record.Kind != kindService {
			continue
		}
		delete(missing, record.Key)
		if record.Value == nil {
			r.note(record, nil)
			s.forget(r, record.Key)
			continue
		}
		now, err := decodeCalls(record.Key, record.Value)
		if r.note(record, err); err == nil {
			s.count(r, record.Key, now, counted)
		}
	}
	for service := range missing {
		s.forget(r, service)
	}
}

// note stores the error of a record, or deletes it if err is nil.
func (r *relaySums) note(record *feed.Record, err error) {
	if key := [2]string{record.Kind, record.Key}; err != nil {
		r.unreadable[key] = err
	} else {
		delete(r.unreadable, key)
	}
}

// count stores the latest calls of a service at a relay. If add is true, it adds the new calls to the totals.
func (s *sums) count(r *relaySums, name string, now calls, add bool) {
	if delete(s.unused, name); max(s.totals, s.tracks)+len(now.rows) > s.limit {
		s.dropUnused()
	}
	service := s.services[name]
	if service == nil {
		service = &serviceSums{
			latest: map[*relaySums]calls{}, totals: map[totalKey]Counts{},
			recent: map[*relaySums]map[Target]Counts{}, early: map[*relaySums]map[Target]Counts{},
		}
		s.services[name] = service
	}
	before := service.latest[r]
	if now.until < before.until { // the relay's clock is monotonic, so these totals are older
		return
	}
	service.latest[r], r.services[name], service.overflow = now, true, false
	added := map[Target]Counts{}
	for to, row := range now.rows {
		key := totalKey{r.status.Center, to}
		key.Track = Track{} // otherwise each cluster would multiply the totals
		total, exists := service.totals[key]
		if !exists && s.totals >= s.limit {
			service.overflow = true
			continue
		}
		if !exists {
			s.totals++
		}
		if was, ok := before.rows[to]; ok && was.since == row.since {
			row.totals = row.totals.Sub(was.totals)
		}
		if add && row.totals != (Counts{}) {
			if total = total.Add(row.totals); !to.Marked {
				added[to] = row.totals
				s.countTrack(service, to.Track, row.totals)
			}
		}
		service.totals[key] = total
	}
	service.noteRecent(r, added, now)
}

// countTrack adds calls to the total of a track. Beyond the limit, a new track stays without calls.
func (s *sums) countTrack(service *serviceSums, track Track, added Counts) {
	total, exists := service.tracks[track]
	if !exists {
		if track.Cluster == "" || s.tracks >= s.limit {
			return
		}
		s.tracks++
	}
	if service.tracks == nil {
		service.tracks = map[Track]Counts{}
	}
	service.tracks[track] = total.Add(added)
}

// dropUnused makes room for totals. It drops the services that no relay mentions.
func (s *sums) dropUnused() {
	for name := range s.unused {
		s.totals -= len(s.services[name].totals)
		s.tracks -= len(s.services[name].tracks)
		delete(s.services, name)
	}
	clear(s.unused)
}

// forget drops the rates of a service at a relay. The totals stay.
func (s *sums) forget(r *relaySums, name string) {
	if !r.services[name] {
		return
	}
	delete(r.services, name)
	service := s.services[name]
	delete(service.recent, r)
	delete(service.early, r)
	if delete(service.latest, r); len(service.latest) == 0 {
		s.unused[name] = true
	}
}

// remove drops a relay with its rates. The totals stay.
func (s *sums) remove(id feed.ID) {
	if r := s.relays[id]; r != nil {
		for name := range r.services {
			s.forget(r, name)
		}
		delete(s.relays, id)
	}
}

// load returns the load of a service. why is the result of unknown.
func (s *sums) load(name, why string) Load {
	l := Load{Why: why, Rates: map[Key]Rate{}, Totals: map[Key]Counts{}, Dropped: map[Drop]Dropped{}}
	service := s.services[name]
	if service == nil {
		service = &serviceSums{}
	}
	if service.overflow && why == "" {
		l.Why = fmt.Sprintf("the server has %d totals of calls, which is the limit", s.limit)
	}
	l.Known, l.Tracks = l.Why == "", maps.Clone(service.tracks)
	drop := func(from string, to Target, rate float64, total uint64) {
		if key := (Drop{from, to.Importance}); to.Importance != 0 {
			l.Dropped[key] = Dropped{l.Dropped[key].Rate + rate, l.Dropped[key].Total + total}
		}
	}
	for at, total := range service.totals {
		key := Key{name, at.from, at.Center, at.Unit}
		if at.Marked {
			addTo(&l.MarkedTotals, key, total)
			continue
		}
		l.Totals[key] = l.Totals[key].Add(total)
		drop(at.from, at.Target, 0, total.Dropped)
	}
	for r, latest := range service.latest {
		for to, row := range latest.rows {
			switch key := (Key{name, r.status.Center, to.Center, to.Unit}); {
			case row.rate == Rate{}:
			case to.Marked:
				addTo(&l.MarkedRates, key, row.rate)
			default:
				l.Rates[key] = l.Rates[key].Add(row.rate)
				drop(key.From, to, row.rate.Dropped, 0)
			}
		}
	}
	return l
}

// addTo adds a figure to a map, which it creates if necessary.
func addTo[T interface{ Add(T) T }](figures *map[Key]T, key Key, more T) {
	if *figures == nil {
		*figures = map[Key]T{}
	}
	(*figures)[key] = (*figures)[key].Add(more)
}

// longestSilence returns the longest silence of the relays that report a service. It leaves out stale relays: either they make the load
// unknown, or they are few.
func (s *sums) longestSilence(service string, silence func(feed.ID) time.Duration) (longest time.Duration) {
	for id, r := range s.relays {
		if !r.services[service] {
			continue
		}
		if silent := silence(id); silent <= staleAfter {
			longest = max(longest, silent)
		}
	}
	return longest
}

// unknown returns why load is unknown, or an empty string. silence returns for how long a relay was not heard.
func (s *sums) unknown(silence func(feed.ID) time.Duration) string {
	if len(s.relays) == 0 {
		return "no relay has reported yet"
	}
	type coverage struct {
		dataPlanes, reporting, relays int
		troubles                      []string
	}
	centers := map[string]coverage{}
	for _, id := range slices.Sorted(maps.Keys(s.relays)) {
		r := s.relays[id]
		c := centers[r.status.Center]
		c.relays++
		if trouble := r.trouble(id, silence(id)); trouble != "" {
			c.troubles = append(c.troubles, trouble)
		} else {
			c.dataPlanes, c.reporting = c.dataPlanes+r.status.DataPlanes, c.reporting+r.status.Reporting
		}
		centers[r.status.Center] = c
	}
	// In a large estate, some relay is always being restarted.
	for _, center := range slices.Sorted(maps.Keys(centers)) {
		if c := centers[center]; 100*(c.relays-len(c.troubles)) < leastReporting*c.relays {
			return c.troubles[0]
		}
	}
	// An Envoy chooses a relay for each of its streams. So it may report to another relay, even to one in another center.
	elsewhere := 0
	for _, c := range centers {
		elsewhere += max(0, c.reporting-c.dataPlanes)
	}
	for _, center := range slices.Sorted(maps.Keys(centers)) {
		c := centers[center]
		lacking := max(0, (c.dataPlanes*leastReporting+99)/100-c.reporting)
		if elsewhere -= lacking; elsewhere < 0 {
			return fmt.Sprintf("only %d of %d data planes in center %s report their calls, and %d %% must", c.reporting, c.dataPlanes, center,
				leastReporting) + s.missing(center)
		}
	}
	return ""
}

// trouble returns why the figures of a relay may be incomplete, or an empty string.
func (r *relaySums) trouble(id feed.ID, silent time.Duration) string {
	name, _ := RelayOf(id)
	if silent > staleAfter {
		return fmt.Sprintf("relay %s has been silent for %s", name, silent.Truncate(time.Second))
	}
	for key, err := range r.unreadable {
		return fmt.Sprintf("relay %s sent the invalid record %s %.64q: %v", name, key[0], key[1], err)
	}
	if r.status.Starting || r.status.Center == "" {
		return fmt.Sprintf("relay %s has just started", name)
	}
	return ""
}

// inForce reports whether there are relays, and all of them have given a revision to their data planes.
func (s *sums) inForce(revision uint64) bool {
	for _, r := range s.relays {
		if r.status.Revision < revision {
			return false
		}
	}
	return len(s.relays) > 0
}
