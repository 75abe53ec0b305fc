package overview

import (
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// Outages returns the outages according to the best informed server. Its Unknown is a whole clause.
func (all Servers) Outages() answers.Outages {
	found := answers.Outages{List: []answers.Outage{}}
	switch knows := all.Best(); {
	case knows == nil:
		found.Unknown = "no server has answered"
	case knows.Outages == nil:
		found.Unknown = "server " + knows.Name + " is of an earlier version, which doesn't look for outages"
	default:
		if found = *knows.Outages; found.Unknown != "" {
			found.Unknown = "server " + knows.Name + " can't tell: " + found.Unknown
		}
	}
	return found
}

// Users sorts outages by what they mean for users.
type Users struct {
	// TwoWriters holds the stores in which a second database may accept writes, and their units.
	TwoWriters Group
	// Down holds confirmed write outages. Unknown holds possible outages that lack evidence.
	Down, Unknown Group
	// Services has the services in trouble, unless Down explains it.
	Services Group
}

// Group is a summary of some outages.
type Group struct {
	// Since is when the first one began.
	Since time.Time
	// Outages has the first ten, and More counts the others. A store is left out if its unit has the same remedy.
	Outages []answers.Outage
	More    int
	// Remedies has each remedy of Outages once.
	Remedies []string
}

// UsersOf sorts outages, and leaves out repetitions.
func UsersOf(found answers.Outages) Users {
	var twoWriters, down, unknown, services []answers.Outage
	for _, o := range found.List {
		switch {
		case o.Kind == answers.KindService:
			services = append(services, o)
		case o.Reason == answers.OutageTwoWriters:
			twoWriters = append(twoWriters, o)
		case o.Unknown:
			unknown = append(unknown, o)
		default:
			down = append(down, o)
		}
	}
	services = slices.DeleteFunc(services, func(s answers.Outage) bool {
		return s.Unit != "" && slices.ContainsFunc(down, func(o answers.Outage) bool { return o.Unit == s.Unit })
	})
	unknown = slices.DeleteFunc(unknown, func(s answers.Outage) bool { // the line of its unit has the same cause, and is certain
		return s.Kind == v1alpha1.KindStore && slices.ContainsFunc(down, func(o answers.Outage) bool {
			return strings.HasSuffix(o.Message, s.Subject()+": "+s.Message)
		})
	})
	return Users{groupOf(twoWriters), groupOf(down), groupOf(unknown), groupOf(services)}
}

func groupOf(outages []answers.Outage) (g Group) {
	for i, o := range outages {
		if i == 0 || o.Since.Before(g.Since) {
			g.Since = o.Since
		}
		switch repeated := slices.Contains(g.Remedies, o.Remedy); {
		case repeated && o.Kind == v1alpha1.KindStore && outages[0].Kind != o.Kind: // its unit has a line
		case len(g.Outages) == shown:
			g.More++
		case repeated:
			g.Outages = append(g.Outages, o)
		default:
			g.Outages, g.Remedies = append(g.Outages, o), append(g.Remedies, o.Remedy)
		}
	}
	return g
}

// CallsUnknown reports whether calls may fail although no outage says so.
func CallsUnknown(found answers.Outages) bool { return found.Services > 0 && found.CallsUnknown != "" }

// Evidence lists what the absence of outages rests on.
func Evidence(found answers.Outages) []string {
	var parts []string
	if found.Unitizations > 0 {
		parts = append(parts, "all shards are open")
	}
	if found.Stores > 0 {
		parts = append(parts, "all primaries answer")
	}
	switch {
	case found.Services == 0:
		parts = append(parts, "no cluster exports a service")
	case len(found.Vacant) == 0:
		parts = append(parts, "all services have ready instances")
	default:
		parts = append(parts, "all deployed services have ready instances")
	}
	return parts
}
