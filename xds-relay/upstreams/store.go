package upstreams

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/serve"
)

// wildcard is the name for all resources of a type.
const wildcard = "*"

// ref identifies a resource, or with the name wildcard all of a type.
type ref struct{ typeURL, name string }

func (r ref) String() string {
	return fmt.Sprintf("%s %.100q", r.typeURL[strings.LastIndexByte(r.typeURL, '.')+1:], r.name)
}

// use counts the streams that need something. If there are none, left is when the last one stopped.
type use struct {
	streams int
	left    time.Time
}

func (u use) idle(now time.Time, d time.Duration) bool { return u.streams == 0 && now.Sub(u.left) >= d }

// store contains what one key requests, and the upstream's answers. It caches only what it requests, so the upstream reports every change
// of the cache. It does no I/O, and is not safe for concurrent use.
type store struct {
	limits Limits
	// feed has the format of serve.Supplement.Resources.
	feed   *feed.Log
	wanted map[ref]use
	// version changes with the names in wanted. drops changes when some are dropped.
	version, drops uint64
	// count and size describe the resources in feed.
	count, size int
}

// newStore requests everything that the feed has answers for.
func newStore(log *feed.Log, limits Limits, now time.Time) *store {
	s := &store{limits: limits, feed: log, wanted: make(map[ref]use), version: 1}
	records, _ := log.Picture()
	for _, typeURL := range serve.SupplementTypes() {
		absent := serve.AbsentKind(typeURL)
		_, all := log.Get(absent, wildcard)
		for _, r := range records {
			if r.Kind == absent || r.Kind == typeURL && !all {
				s.wanted[ref{typeURL, r.Key}] = use{left: now}
			}
			if r.Kind == typeURL {
				s.count, s.size = s.count+1, s.size+len(r.Value)
			}
		}
	}
	return s
}

// replace changes the names of a type that one stream holds. It returns the names that fit within the limit.
func (s *store) replace(typeURL string, old, names []string, now time.Time) (held []string, err error) {
	for _, name := range old {
		r := ref{typeURL, name}
		s.wanted[r] = use{s.wanted[r].streams - 1, now}
	}
	var added []string
	for _, name := range names {
		r := ref{typeURL, name}
		if u, ok := s.wanted[r]; ok {
			s.wanted[r], held = use{streams: u.streams + 1}, append(held, name)
		} else {
			added = append(added, name)
		}
	}
	if len(added) > 0 && len(s.wanted)+len(added) > s.limits.Names {
		err = s.expire(now, 0)
	}
	for _, name := range added {
		if len(s.wanted) < s.limits.Names {
			s.wanted[ref{typeURL, name}], held = use{streams: 1}, append(held, name)
			s.version++
		}
	}
	return held, err
}

// expire drops the names that no stream has requested for d, and their answers.
func (s *store) expire(now time.Time, d time.Duration) error {
	before := len(s.wanted)
	maps.DeleteFunc(s.wanted, func(_ ref, u use) bool { return u.idle(now, d) })
	if len(s.wanted) == before {
		return nil
	}
	s.version++
	s.drops++
	var changes []feed.Change
	records, _ := s.feed.Picture()
	for _, typeURL := range serve.SupplementTypes() {
		absent := serve.AbsentKind(typeURL)
		for _, r := range records {
			switch {
			case r.Kind == typeURL && !s.wants(typeURL, r.Key):
				s.count, s.size = s.count-1, s.size-len(r.Value)
			case r.Kind == absent && !s.named(typeURL, r.Key):
			default:
				continue
			}
			changes = append(changes, feed.Change{Kind: r.Kind, Key: r.Key})
		}
	}
	_, err := s.feed.Commit(changes...)
	return err
}

func (s *store) named(typeURL, name string) bool {
	_, ok := s.wanted[ref{typeURL, name}]
	return ok
}

func (s *store) wants(typeURL, name string) bool {
	return s.named(typeURL, name) || s.named(typeURL, wildcard)
}

// subscription returns the sorted names to request from the upstream, or that it is all of the type.
func (s *store) subscription(typeURL string) (names []string, all bool) {
	if s.named(typeURL, wildcard) {
		return nil, true
	}
	for r := range s.wanted {
		if r.typeURL == typeURL {
			names = append(names, r.name)
		}
	}
	slices.Sort(names)
	return names, false
}

// cached returns the names of the stored resources of a type.
func (s *store) cached(typeURL string) (names []string) {
	for r := range s.feed.All() {
		if r.Kind == typeURL {
			names = append(names, r.Key)
		}
	}
	return names
}

// unanswered returns the requested names about which the upstream has said nothing.
func (s *store) unanswered() (names []string) {
	has := func(kind, name string) bool {
		_, ok := s.feed.Get(kind, name)
		return ok
	}
	for r := range s.wanted {
		if absent := serve.AbsentKind(r.typeURL); !has(r.typeURL, r.name) && !has(absent, r.name) && !has(absent, wildcard) {
			names = append(names, r.String())
		}
	}
	slices.Sort(names)
	return names
}

// apply stores an answer in one commit. all says that it answers a request for the whole type. It returns the resources that it refuses,
// which keep their previous content.
func (s *store) apply(a answer, all bool) (refused []resource, err error) {
	absent, mark := serve.AbsentKind(a.typeURL), []byte{1}
	var changes []feed.Change
	times := make(map[string]int, len(a.resources))
	for _, r := range a.resources {
		times[r.name]++
	}
	gone := a.absent
	if a.whole { // only cached names: the upstream may have sent this answer before it read the request for a new one
		gone = append(s.cached(a.typeURL), gone...)
	}
	for _, name := range gone {
		if times[name] > 0 || name == wildcard {
			continue
		}
		times[name]++
		if old, ok := s.feed.Get(a.typeURL, name); ok {
			s.count, s.size = s.count-1, s.size-len(old.Value)
			changes = append(changes, feed.Change{Kind: a.typeURL, Key: name})
		}
		if s.named(a.typeURL, name) {
			changes = append(changes, feed.Change{Kind: absent, Key: name, Value: mark})
		}
	}
	for _, r := range a.resources {
		switch {
		case r.name != "" && !s.wants(a.typeURL, r.name): // servers may send more than was requested
			continue
		case r.err != nil:
		case times[r.name] > 1:
			r.err = fmt.Errorf("the response has it %d times, but may have it only once", times[r.name])
		default:
			r.err = s.reserve(a.typeURL, r)
		}
		if r.err != nil {
			refused = append(refused, r)
		} else {
			changes = append(changes, feed.Change{Kind: a.typeURL, Key: r.name, Value: r.body}, feed.Change{Kind: absent, Key: r.name})
		}
	}
	if all && s.named(a.typeURL, wildcard) {
		changes = append(changes, feed.Change{Kind: absent, Key: wildcard, Value: mark})
	}
	_, err = s.feed.Commit(changes...)
	return refused, err
}

// reserve counts a resource in place of its previous content, if it fits.
func (s *store) reserve(typeURL string, r resource) error {
	count, size := s.count+1, s.size+len(r.body)
	if old, ok := s.feed.Get(typeURL, r.name); ok {
		count, size = count-1, size-len(old.Value)
	}
	switch {
	case count > max(s.limits.Names, s.count):
		return fmt.Errorf("the key would have more than %d resources: serve fewer, or raise the relay's limits.names", s.limits.Names)
	case size > max(s.limits.Bytes, s.size):
		return fmt.Errorf("the key would have more than %d bytes: serve less, or raise the relay's limits.bytes", s.limits.Bytes)
	}
	s.count, s.size = count, size
	return nil
}
