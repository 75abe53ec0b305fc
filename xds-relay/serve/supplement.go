package serve

import (
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/federation/feed"
)

// Supplement adds the resources of another xDS server to one stream. That server answers late or never, so a name with the Prefix is
// pending until Resources has it, or says that it is absent. A pending name gets no answer. The functions must not block, and are not called
// concurrently.
type Supplement struct {
	// Name identifies Resources on the status page.
	Name string
	// Prefix begins the names of the added resources. Records with other names are ignored.
	Prefix string
	// Resources has the format of View.Resources, and also records of AbsentKind. Streams with the same feed share a table.
	Resources *feed.Log
	// Wait is how long the first complete set of listeners or clusters waits for pending names, because a client deletes what the set lacks.
	// The set is then sent without them, so that the other server can't hold back the resources of the view.
	Wait time.Duration
	// Request gets the names with the Prefix that the stream now requests of a type. "*" is the wildcard.
	Request func(typeURL string, names []string)
	// Assignment returns the name of an added cluster's endpoints.
	Assignment func(cluster []byte) string
	// Collides reports whether an added listener could displace one of View.Listeners. The stream doesn't get it then.
	Collides func(added, own []byte) bool
	// Close is called when the stream has ended.
	Close func()
}

const absentPrefix = "absent/"

// AbsentKind returns the Kind of the records which say that a name of a type does not exist. The name "*" says so for all names without a
// resource.
func AbsentKind(typeURL string) string { return absentPrefix + typeURL }

// supplement is the state of a Supplement in a stream. Its functions need the table's read lock.
type supplement struct {
	*Supplement
	union *union
	// until is the end of Wait.
	until time.Time
	types map[string]*awaiting
}

// awaiting contains the pending names of one type, and the state for which they were found.
type awaiting struct {
	// names is true for a requested name, and false for one that a wildcard client has from an earlier stream.
	names    map[string]bool
	set      *interest
	wildcard bool
	absences feed.Position
}

// added reports whether a name belongs to the stream's supplement.
func (s *core) added(name string) bool {
	return s.supplement != nil && strings.HasPrefix(name, s.supplement.Prefix)
}

// pending reports whether the other server has said nothing about one of its names, or about "*".
func (s *core) pending(url, name string) bool {
	absent := s.table.shelves[AbsentKind(url)]
	return !s.table.shelves[url].has(name) && (absent == nil || !absent.has(name) && !absent.has("*"))
}

// withheld reports whether the stream must get no answer for a name.
func (s *core) withheld(url, name string) bool {
	switch {
	case !s.added(name) || !supplemented(url):
		return false
	case url != ListenerType || !s.table.shelves[url].has(name):
		return s.pending(url, name)
	}
	return slices.ContainsFunc(s.listeners, func(listener string) bool {
		own := s.table.get(url, listener)
		return own != nil && s.supplement.Collides(s.table.get(url, name).body(), own.body())
	})
}

// withoutWithheld returns a complete set as the stream may get it.
func (s *core) withoutWithheld(url string, list []*resource) []*resource {
	withheld := func(res *resource) bool { return s.withheld(url, res.name) }
	if s.supplement == nil || !slices.ContainsFunc(list, withheld) {
		return list
	}
	return slices.DeleteFunc(slices.Clone(list), withheld)
}

// assignment returns the name of a cluster's endpoints.
func (s *core) assignment(cluster *resource) string {
	if !s.added(cluster.name) || cluster.missing {
		return cluster.name
	}
	return s.supplement.Assignment(cluster.body())
}

// awaitsSupplement passes the requested names on, and keeps pending ones out of the due names, where they would close the gates. It reports
// whether the next response of the type must wait.
func (s *core) awaitsSupplement(sub *subscription, now time.Time) bool {
	url := sub.kind.url
	if s.supplement == nil || !supplemented(url) {
		return false
	}
	a, begun := s.supplement.types[url]
	if !begun {
		a = &awaiting{names: make(map[string]bool)}
		s.supplement.types[url] = a
	}
	s.updateAwaiting(sub, a)
	for name := range sub.due {
		if s.withheld(url, name) {
			if delete(sub.due, name); !begun && sub.wildcard {
				a.names[name] = sub.set.has(name)
			}
		}
	}
	if !sub.full || sub.shown {
		return false
	}
	pending := 0
	for name := range a.names {
		if s.pending(url, name) {
			pending++
		}
	}
	if now.Before(s.supplement.until) && (pending > 0 || sub.wildcard && s.pending(url, "*")) {
		sub.lingers = s.supplement.until
		return true
	}
	return pending > 0 && !sub.wildcard && pending == len(sub.set.names) // the set would have nothing else
}

// updateAwaiting follows changes of the subscription, and schedules the names that have turned out to be absent. A name that turns out to
// exist is marked like any other change.
func (s *core) updateAwaiting(sub *subscription, a *awaiting) {
	url, before := sub.kind.url, *a
	a.set, a.wildcard = sub.set, sub.wildcard
	if absent := s.table.shelves[AbsentKind(url)]; absent != nil {
		a.absences = absent.changed
	}
	resubscribed := a.set != before.set || a.wildcard != before.wildcard
	if !resubscribed && a.absences == before.absences {
		return
	}
	for name, requested := range a.names {
		switch {
		case !sub.set.has(name) && (requested || !sub.wildcard), s.table.shelves[url].has(name):
		case s.pending(url, name):
			continue
		case sub.kind.whole:
			sub.touch(name)
		default:
			sub.due[name] = requested
		}
		delete(a.names, name)
	}
	if !resubscribed {
		return
	}
	var names []string
	if sub.set != nil {
		names = slices.DeleteFunc(slices.Clone(sub.set.names), func(name string) bool { return !s.added(name) })
	}
	for _, name := range names {
		if s.pending(url, name) {
			a.names[name] = true
		}
	}
	if sub.wildcard {
		names = append(names, "*")
	}
	s.supplement.Request(url, names)
}

// SupplementTypes returns the types that a Supplement may add. Secrets never pass a relay, and a scoped route could claim the host of a
// service in the view.
func SupplementTypes() []string { return []string{ClusterType, EndpointType, ListenerType, RouteType} }

func supplemented(url string) bool { return slices.Contains(SupplementTypes(), url) }
