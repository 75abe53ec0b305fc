package console

import (
	"maps"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/internal/foundation/reason"
)

// headline says whether all users can write, and if not who, since when and what to do. It puts the conclusions of package overview into
// the user's language.
type headline struct {
	tone  tone
	text  string
	since time.Time
	// extent counts the shards, or gives the evidence that all is well. advice says what to do.
	extent, advice string
	// said is the server's own remedy, or its reason for not knowing.
	said string
	// path and label are the link to the next step.
	path, label string
}

func (e *estate) headline(v *view, m *estateMap) headline {
	h := e.usersHeadline(v)
	if lost := m.lostPlaces(v); len(lost) > 0 {
		h.text = v.T("No contact with %s. %s", someNames(v, lost), h.text)
		if h.tone == good || h.tone == neutral {
			h.tone = warn
		}
	}
	return h
}

// alarm returns the headline of an outage for the other screens, whose own verdicts may be good meanwhile. It needs only the statuses.
// Without a quorum, the banner is the alarm.
func (v *view) alarm() (headline, bool) {
	e := estateOf(v)
	outages := len(e.users.TwoWriters.Outages) + len(e.users.Down.Outages) + len(e.users.Unknown.Outages)
	if v.screen.path == "/" || v.contact.lost || v.contact.leaderless() || outages == 0 {
		return headline{}, false
	}
	return e.usersHeadline(v), true
}

func (e *estate) usersHeadline(v *view) headline {
	switch {
	case deniesAccess(v.contact.err):
		return headline{tone: unknown, text: v.T("Unknown whether users can write"), since: v.contact.at,
			advice: v.T("Get a valid kubeconfig, and start the console again.")}
	case v.contact.lost:
		return headline{tone: unknown, text: v.T("Unknown whether users can write"), since: v.contact.at,
			advice: v.T("Check the servers, and the network between them and this console.")}
	case len(e.users.TwoWriters.Outages) > 0:
		h, who := e.outageHeadline(v, e.users.TwoWriters)
		h.tone, h.text = bad, v.T("Two databases may accept the writes of %s", who)
		return h
	case len(e.users.Down.Outages) > 0:
		h, who := e.outageHeadline(v, e.users.Down)
		h.tone, h.text = bad, v.T("Users of %s can't write", who)
		return h
	case len(e.users.Unknown.Outages) > 0:
		h, who := e.outageHeadline(v, e.users.Unknown)
		h.tone, h.text = unknown, v.T("Unknown whether users of %s can write", who)
		return h
	case e.blind || v.Old():
		return headline{tone: unknown, text: v.T("Unknown whether users can write"), said: e.outages.Unknown}
	case len(e.users.Services.Outages) > 0:
		h, who := e.outageHeadline(v, e.users.Services)
		h.tone, h.text, h.path, h.label = warn, v.T("Services in trouble: %s", who), "/services", v.T("See the services")
		return h
	}
	evidence := overview.Evidence(e.outages)
	for i := range evidence {
		evidence[i] = v.Word(evidence[i])
	}
	h := headline{tone: good, text: v.T("All users can write"), extent: strings.Join(evidence, " · ")}
	if overview.CallsUnknown(e.outages) {
		h.tone, h.text, h.said = unknown, v.T("No outage is known, but reports of calls are missing"), e.outages.CallsUnknown
	} else if e.outages.Unitizations+e.outages.Stores == 0 {
		h.tone, h.text = neutral, v.T("No outage. No units or stores are declared")
	}
	return h
}

// outageHeadline describes a group, and names the units, stores or services that it concerns.
func (e *estate) outageHeadline(v *view, g overview.Group) (h headline, who string) {
	first, names, shards := g.Outages[0], map[string]bool{}, map[string]int{}
	for _, o := range e.outages.List {
		switch {
		case o.Kind != first.Kind || o.Kind != answers.KindService && o.Unknown != first.Unknown:
		case (o.Reason == answers.OutageTwoWriters) != (first.Reason == answers.OutageTwoWriters):
		case o.Kind == v1alpha1.KindUnitization:
			names[o.Unit] = true
			for _, r := range o.Shards {
				shards[o.Name] += r.To - r.From + 1
			}
		default:
			names[o.Name] = true
		}
	}
	var extents []string
	for _, u := range e.unitizations {
		if n := shards[u.Name]; n == int(u.Spec.Shards) {
			extents = append(extents, v.T("all shards of %s", u.Name))
		} else if n > 0 {
			extents = append(extents, v.T("%d of %d shards of %s", n, u.Spec.Shards, u.Name))
		}
	}
	h = headline{since: g.Since, extent: someNames(v, extents), said: first.Remedy}
	h.advice, h.label, h.path = e.adviceFor(v, first)
	return h, someNames(v, slices.Sorted(maps.Keys(names)))
}

// adviceFor returns the remedy of an outage in the user's language, with a link if a screen helps. The console links to the plan that the
// server advises, and never chooses one itself.
func (e *estate) adviceFor(v *view, o answers.Outage) (advice, label, path string) {
	if command, name := reason.AdvisedCommand(o.Remedy); command != "" {
		switch command {
		case "recovery start":
			return v.T("To move them, start the recovery plan %s as a Disaster.", name), v.T("Open the plan"), "/recovery/plans/" + name
		case "recovery approve":
			return v.T("To move them, approve the recovery %s.", name), v.T("Review and approve"), "/recovery/runs/" + name
		case "recovery explain":
			return v.T("The recovery %s has begun.", name), v.T("Follow the recovery"), "/recovery/runs/" + name
		default:
			if run := e.recoveryOf(name); run != "" {
				return v.T("The recovery %s has begun.", run), v.T("Follow the recovery"), "/recovery/runs/" + run
			}
			return v.T("The switchover %s is moving them.", name), v.T("Follow the switchover"), "/recovery/switchovers/" + name
		}
	}
	switch o.Reason {
	case answers.OutageSilent:
		return v.T("Find out whether the place is down. If it is, move its users."), v.T("See the recovery plans"), "/recovery"
	case answers.OutageNoLeader:
		return v.T("This console may be cut off, so check from another region. If no server has a leader, bring back a majority."), "", ""
	case answers.OutageMoving:
		return v.T("Decide who owns the restored shards and stores."), "", ""
	case answers.OutageTwoWriters:
		return v.T("Stop the database that is not the primary, and save its writes."), v.T("See the stores"), "/stores"
	case answers.OutagePrimary, answers.OutageStandbys:
		return v.T("Repair the store, or move its primary."), v.T("See the stores"), "/stores"
	case answers.OutageNoRelay, answers.OutageNoGuard:
		return v.T("Check the relays and the sidecars."), "", ""
	}
	return v.T("Check the instances and the policies of the services."), v.T("See the services"), "/services"
}

// recoveryOf returns the Recovery that owns a switchover, or an empty string.
func (e *estate) recoveryOf(switchover string) string {
	if i, ok := findNamed(e.switchovers, switchover); ok {
		for _, owner := range e.switchovers[i].OwnerReferences {
			if owner.Kind == v1alpha1.KindRecovery {
				return owner.Name
			}
		}
	}
	return ""
}
