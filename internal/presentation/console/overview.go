package console

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/a-h/templ"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/overview"
)

// overviewShown limits the names in a sentence, and overviewRows the entries of a list.
const overviewShown, overviewRows = 4, 8

func overviewScreen() screen {
	return screen{path: "/", title: msg("Overview"), pages: map[string]page{"/{$}": overviewPage}}
}

// estate is what one render of the Overview rests on.
type estate struct {
	servers overview.Servers
	best    *overview.Status
	outages answers.Outages
	users   overview.Users
	// blind says that the server can't vouch for the present state, so nothing is shown as working or as lost.
	blind bool
	load  *answers.EstateLoad

	centers      []*v1alpha1.Center
	clusters     []*v1alpha1.Cluster
	unitizations []*v1alpha1.Unitization
	stores       []*v1alpha1.Store
	switchovers  []*v1alpha1.Switchover
	recoveries   []*v1alpha1.Recovery
	shifts       []*v1alpha1.TrafficShift
	applications []*v1alpha1.Application
	// failed is the first read of objects that failed. The verdict needs none of them.
	failed error
}

// estateOf returns what follows from the statuses of the servers.
func estateOf(v *view) *estate {
	e := &estate{servers: v.Servers()}
	e.best, e.outages = cmp.Or(e.servers.Best(), &overview.Status{}), e.servers.Outages()
	e.users, e.blind = overview.UsersOf(e.outages), v.contact.lost || v.contact.leaderless() || e.outages.Unknown != ""
	return e
}

// readPlaces reads what draw needs.
func (e *estate) readPlaces(v *view) (err error) {
	if e.load, err = read(v, "", func(ctx context.Context, c *client.Client) (*answers.EstateLoad, error) { return c.Load(ctx) }); err != nil {
		e.load = &answers.EstateLoad{Why: err.Error()}
	}
	return cmp.Or(readInto(v, &e.centers), readInto(v, &e.clusters))
}

func overviewPage(v *view) (templ.Component, error) {
	e := estateOf(v)
	e.failed = cmp.Or(e.readPlaces(v), readInto(v, &e.shifts), readInto(v, &e.unitizations), readInto(v, &e.stores),
		readInto(v, &e.switchovers), readInto(v, &e.recoveries), readInto(v, &e.applications))
	return overviewContent(v, e, e.draw()), nil
}

func readInto[T v1alpha1.Object](v *view, all *[]T) (err error) {
	*all, err = objects[T](v)
	return err
}

// activity is something that runs, or waits for a person.
type activity struct {
	kind, name, path string
	v1alpha1.Progress
}

func (a activity) tone() tone {
	if a.Warning {
		return warn
	}
	return busy
}

// activities lists what runs, the most urgent kind first.
func (e *estate) activities(v *view) (all []activity) {
	add := func(kind, directory string, o v1alpha1.Object) {
		progress, _ := v1alpha1.ProgressOf(o)
		all = append(all, activity{kind, o.GetName(), directory + o.GetName(), progress})
	}
	for _, r := range e.recoveries {
		if r.Status.Phase.Running() || !r.Status.Phase.Ended() && r.Spec.Mode == v1alpha1.SwitchoverDisaster {
			add(msg("Recovery"), "/recovery/runs/", r)
		}
	}
	for _, s := range e.switchovers {
		if s.Status.Phase.Running() {
			progress := v1alpha1.Progress{Phase: string(s.Status.Phase), Message: s.Status.Message}
			all = append(all, activity{msg("Switchover"), s.Name, "/recovery/switchovers/" + s.Name, progress})
		}
	}
	for _, s := range e.best.Shifts {
		progress := v1alpha1.Progress{Phase: string(s.Phase), Message: e.datedMessage(v, s), Warning: s.Drops}
		all = append(all, activity{msg("Traffic shift"), s.Name, "/sale/" + s.Name, progress})
	}
	for _, s := range e.shifts {
		if s.Status.Phase == v1alpha1.ShiftPlanned {
			add(msg("Traffic shift"), "/sale/", s)
		}
	}
	for _, a := range e.applications {
		if phase := a.Status.Phase; phase != "" && phase != v1alpha1.ApplicationRolledOut && phase != v1alpha1.ApplicationRolledBack {
			add(msg("Rollout"), "/applications/", a)
		}
	}
	return all
}

// datedMessage returns the message of a shift with its age. The message describes the last change, and may no longer be true.
func (e *estate) datedMessage(v *view, s overview.ShiftStatus) string {
	if i, ok := findNamed(e.shifts, s.Name); ok {
		for _, event := range slices.Backward(e.shifts[i].Status.History) {
			if event.Message == s.Message {
				return v.Ago(event.Time.Time) + ": " + s.Message
			}
		}
	}
	return s.Message
}

// concern is an entry in the list of problems.
type concern struct {
	tone tone
	// title is translated. The other texts are from servers.
	title    string
	lines    []concernLine
	more     int
	remedies []string
}

// concernLine is a message with all its subjects.
type concernLine struct {
	subjects []subjectLink
	message  string
}

// subjectLink names something. Its path may be empty.
type subjectLink struct{ name, path string }

// add appends a line, or adds the subject to the line with the same message.
func (c *concern) add(subject, path, message string) {
	at := slices.IndexFunc(c.lines, func(l concernLine) bool { return l.message == message })
	if at < 0 {
		at, c.lines = len(c.lines), append(c.lines, concernLine{message: message})
	}
	if len(c.lines[at].subjects) == overviewRows {
		c.more++
		return
	}
	c.lines[at].subjects = append(c.lines[at].subjects, subjectLink{subject, path})
}

// concerns lists the problems that `pentad status` begins with.
func (e *estate) concerns(v *view) []concern {
	of := func(t tone, title string, g overview.Group) concern {
		c := concern{tone: t, title: title, more: g.More, remedies: g.Remedies}
		for _, o := range g.Outages {
			c.add(o.Subject(), map[string]string{v1alpha1.KindStore: "/stores/" + o.Name, answers.KindService: "/services/" + o.Name}[o.Kind], o.Message)
		}
		return c
	}
	clusters, plans := concern{tone: warn, title: v.T("Clusters without contact")}, concern{tone: warn, title: v.T("Plans that are not ready")}
	applications, vacant := concern{tone: warn, title: v.T("Applications that are not ready")}, concern{tone: neutral, title: v.T("Services without any instance")}
	for _, c := range e.servers.Clusters() {
		if c.Liveness() != answers.Live {
			clusters.add(c.Name, "", "")
		}
	}
	for _, p := range e.best.Plans {
		if p.Ready != metav1.ConditionTrue {
			plans.add(p.Name, "/recovery/plans/"+p.Name, "")
		}
	}
	for _, a := range e.best.Applications {
		applications.add(a.Name, "/applications/"+a.Name, a.Reason)
	}
	for _, name := range e.outages.Vacant {
		vacant.add(name, "/services/"+name, "")
	}
	return slices.DeleteFunc([]concern{
		of(bad, v.T("Data at risk"), e.users.TwoWriters),
		of(bad, v.T("Users can't write"), e.users.Down), of(unknown, v.T("Unknown whether users can write"), e.users.Unknown),
		of(warn, v.T("Services in trouble"), e.users.Services), clusters, plans, applications, vacant,
	}, func(c concern) bool { return len(c.lines) == 0 })
}

// firstOf returns at most n elements.
func firstOf[T any](all []T, n int) []T { return all[:min(len(all), n)] }

// someNames lists a few names, and counts the rest.
func someNames(v *view, names []string) string {
	if rest := len(names) - overviewShown; rest > 1 {
		return v.T("%s and %d others", strings.Join(names[:overviewShown], v.T(", ")), rest)
	}
	return strings.Join(names, v.T(", "))
}
