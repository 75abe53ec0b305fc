package rollout

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

// The digest of a simulated release says how it behaves. Any other digest is a good release.
const (
	erring     = "erring"     // its checks are bad
	crashing   = "crashing"   // its pods never become ready
	failing    = "failing"    // kstatus calls it Failed
	refused    = "refused"    // the dry run of cluster b refuses it
	unpullable = "unpullable" // its image doesn't exist
	unmeasured = "unmeasured" // its checks have no data
	resized    = "resized"    // it is good, and has the image of v1

	workload = "Deployment.apps/shop/orders"
	replicas = 10
	tick     = 10 * time.Second
)

func isBad(digest string) bool {
	return slices.Contains([]string{erring, crashing, failing, refused, unpullable, unmeasured}, digest)
}

// site is a cluster with its agent and its relay.
type site struct {
	Cluster
	name string
	// order is what the agent has applied. starting says that its new pods aren't ready yet.
	order    application.Order
	starting bool
	// weight is what the relay sends to the canary, and called is when it last sent anything.
	weight int32
	called time.Time
	// pulled is the last digest whose images were pulled.
	pulled            string
	untracked, dead   bool
	share, autoscaled int32
	// finding is reported about each release that runs, unless it is empty.
	finding application.FindingKind
}

// estate simulates all that is around the state machine, and checks the invariants at each event.
type estate struct {
	t     *testing.T
	app   *v1alpha1.Application
	watch Watch
	world World
	sites []site
	// rendered is the revision that the relays have.
	rendered  uint64
	recreates bool
	noRelay   bool
	confirmed bool
	trace     []string
	messages  []string
}

func in(names ...string) v1alpha1.ClusterSelector { return v1alpha1.ClusterSelector{Names: names} }

func lasting(ticks time.Duration) *metav1.Duration { return &metav1.Duration{Duration: ticks * tick} }

// running returns an estate in which release v1 is good, with a cluster for each letter. The steps are for later releases.
func running(t *testing.T, clusters string, steps ...v1alpha1.RolloutStep) *estate {
	e := empty(t, clusters).declare("v1").settle()
	e.edit(func(app *v1alpha1.Application) { app.Spec.Rollout.Steps = steps })
	e.trace, e.messages = nil, nil
	return e
}

func empty(t *testing.T, clusters string) *estate {
	e := &estate{t: t, app: &v1alpha1.Application{}, world: World{Now: time.Unix(1e9, 0), Incarnation: "1", Level: provisionalLevel}}
	e.app.Name, e.app.UID, e.app.Status.Incarnation = "orders", "uid", "1"
	e.app.Spec.Rollout = v1alpha1.Rollout{Deadline: lasting(6), Checks: []v1alpha1.ShiftCheck{{Query: "errors"}}}
	for _, name := range clusters {
		e.sites = append(e.sites, site{name: string(name), Cluster: Cluster{Placed: true, Heard: true}})
	}
	return e
}

func (e *estate) clone() *estate {
	c := *e
	c.sites, c.trace, c.messages = slices.Clone(e.sites), slices.Clip(e.trace), nil
	return &c
}

func (e *estate) site(name string) *site { return &e.sites[name[0]-'a'] }

func (e *estate) has(name string) v1alpha1.Assignment { return assignmentOf(&e.app.Status, name) }

func (s *site) silence(silent bool) { s.Heard, s.Silent = !silent, silent }

func (e *estate) require(ok bool, what string) {
	if !ok {
		e.t.Helper()
		e.t.Fatalf("want: %s\nevents: %s\nstatus: %s", what, strings.Join(e.trace, ", "), asJSON(e.app.Status))
	}
}

func (e *estate) edit(change func(*v1alpha1.Application)) {
	next := *e.app
	change(&next)
	e.app = &next
	e.world.Revision++
}

func (e *estate) declare(digest string) *estate {
	e.world.Digest = digest
	e.edit(func(app *v1alpha1.Application) {
		app.Generation++
		Declare(app, e.world.Now)
	})
	return e
}

func (e *estate) decide(action string) (err error) {
	e.edit(func(app *v1alpha1.Application) {
		err = Decide(app, Decision{Action: action, By: "alice", Incarnation: e.world.Incarnation, At: e.world.Now})
	})
	e.confirmed = e.confirmed || err == nil && action == v1alpha1.ApplicationConfirm
	return err
}

func (e *estate) Variant(release v1alpha1.ReleaseRef, cluster string) v1alpha1.Variant {
	v := v1alpha1.Variant{ReleaseRef: release}
	if n := e.site(cluster).share; n > 0 {
		v.Scales = []v1alpha1.Scale{{Workload: workload, Replicas: n}}
	}
	return v
}

func (e *estate) Outline(v v1alpha1.Variant) Outline {
	size := v1alpha1.Scale{Workload: workload, Replicas: replicas}
	if e.sites[0].autoscaled > 0 {
		size.Max = 100
	}
	return Outline{Sizes: []v1alpha1.Scale{size}, Images: []string{strings.Replace(v.Digest, resized, "v1", 1)}, Canary: !e.recreates}
}

// lead makes one step of the leader, and reports whether it has decided anything.
func (e *estate) lead() bool {
	w, old := e.world, &e.app.Status
	w.Clusters, w.Releases = map[string]Cluster{}, e
	for _, s := range e.sites {
		s.Placed = s.Placed && w.Digest != ""
		w.Clusters[s.name] = s.Cluster
	}
	w.Select = func(s v1alpha1.ClusterSelector) []string { return s.Names }
	w.InForce = func(revision uint64) bool { return !e.noRelay && e.rendered >= revision }
	w.Judge = func([]string, time.Time) (good, bad bool, why string) {
		digest := old.Release.Digest
		return digest != erring && digest != unmeasured, digest == erring, "errors"
	}
	next := e.watch.Next(e.app, w)
	if err := Legal(old, next, w.Incarnation); err != nil {
		e.require(false, err.Error()+": "+asJSON(next))
	}
	decided := Decides(*old, *next)
	if decided || next.Message != old.Message {
		e.edit(func(app *v1alpha1.Application) { app.Status = *next })
		e.messages = append(e.messages, next.Message)
	}
	e.checkStep(old, next)
	return decided
}

// serves reports whether a cluster is heard, and really runs what it should.
func (e *estate) serves(s site) bool {
	return s.Heard && !s.starting && !s.dead && s.order.Run != nil && same(s.order.Run, e.has(s.name).Run)
}

func (e *estate) checkStep(old, next *v1alpha1.ApplicationStatus) {
	e.require(!isBad(next.LastGood.Digest), "only a good release becomes the last good one")
	from, to := old.Rollout, next.Rollout
	if from != nil && len(from.Steps) > 0 && len(from.Steps[from.Step].Clusters) > 0 && (to != nil && to.Step > from.Step || next.LastGood == old.Release) {
		e.require(!isBad(old.Release.Digest), "a bad release passes no step")
		e.require(slices.ContainsFunc(from.Steps[from.Step].Clusters, func(name string) bool {
			return e.serves(*e.site(name)) && e.has(name).Run.ReleaseRef == old.Release
		}), "a step passes only if one of its clusters runs the release")
	}
	for _, s := range e.sites {
		was, a := assignmentOf(old, s.name), assignmentOf(next, s.name)
		if s.Placed && meta.IsStatusConditionTrue(next.Conditions, v1alpha1.ConditionReady) {
			e.require(e.serves(s) && a.Run.Digest == e.world.Digest && s.order.Canary == nil, "Ready means that every cluster runs the spec")
		}
		if s.Placed && s.Heard && s.Report != nil && s.Report.Unknown == "" && from != nil && to != nil && len(from.Steps) < len(to.Steps) {
			e.require(releaseOf(s.order.Next) == next.Release && s.Report.Next.Health == application.Ready, "all dry runs come first")
		}
		if !s.Heard && was.Run != nil && next.Incarnation == e.world.Incarnation {
			e.require(a.Run != nil && sizeOf(a.Run) >= sizeOf(was.Run), "a silent cluster keeps its replicas")
		}
		if a.Remove && !was.Remove {
			others := slices.DeleteFunc(slices.Clone(e.sites), func(s site) bool { return !s.Placed || e.world.Digest == "" })
			e.require(len(others) > 0 || e.confirmed, "the last cluster goes only after a confirmation")
			e.require(!slices.ContainsFunc(others, func(s site) bool { return !e.serves(s) }), "a move adds first")
		}
		if a.Weight > was.Weight {
			e.require(ready(s.Report.Canary, a.Canary) && 100*sizeOf(s.order.Canary) >= a.Weight*replicas, "pods come before their weight")
		}
		if was.Canary != nil && releaseOf(a.Canary) != was.Canary.ReleaseRef && next.Incarnation == e.world.Incarnation {
			e.require(s.weight == 0 && e.world.Now.Sub(s.called) >= Drain, "a canary goes only after its calls")
		}
		if was.Run != nil && was.Run.Digest != unpullable && releaseOf(was.Canary).Digest != unpullable {
			e.require(releaseOf(a.Run).Digest != unpullable && releaseOf(a.Canary).Digest != unpullable, "a failed pull changes no pod")
		}
	}
}

func sizeOf(v *v1alpha1.Variant) int32 {
	if len(v.Scales) > 0 {
		return v.Scales[0].Replicas
	}
	return replicas
}

// work lets an agent take its order, or else lets its pods become ready. It reports whether the report has changed.
func (e *estate) work(s *site) bool {
	if !s.Heard || s.Report != nil && s.Report.Unknown != "" {
		return false
	}
	was := s.order
	if e.app.Status.Incarnation == e.world.Incarnation && !slices.Contains(Distrusted(&e.app.Status), s.name) {
		s.order = application.OrderOf(e.app, e.has(s.name))
	}
	o := s.order
	newRun, newCanary := !same(was.Run, o.Run) || was.Partition != o.Partition, !same(was.Canary, o.Canary)
	s.starting = newRun
	outcome := func(v *v1alpha1.Variant, otherwise application.Health, digest string) *application.Outcome {
		if v == nil {
			return nil
		}
		out := &application.Outcome{ReleaseRef: v.ReleaseRef, Health: application.Ready}
		if v.Digest == digest {
			out.Health, out.Problems = otherwise, []application.Problem{{Object: workload, Message: "spec.template is " + digest}}
		}
		return out
	}
	pods := func(v *v1alpha1.Variant, starting bool) *application.Outcome {
		out := outcome(v, application.Failed, failing)
		if v != nil {
			out.Workloads = []application.Workload{{Name: workload, Wanted: max(sizeOf(v), s.autoscaled), Untracked: s.untracked}}
			if starting || s.dead || v.Digest == crashing || v.Digest == unpullable {
				out.Health = application.Progressing
			}
		}
		return out
	}
	report := &application.Report{UID: o.UID, Order: o.Hash(), Removed: o.Remove,
		Run: pods(o.Run, newRun), Canary: pods(o.Canary, newCanary), Next: outcome(o.Next, "", "")}
	if report.Run != nil && s.finding != "" {
		report.Run.Findings = []application.Finding{{Problem: application.Problem{Object: workload, Message: "a finding"}, Kind: s.finding}}
	}
	if s.name == "b" {
		report.Next = outcome(o.Next, application.Refused, refused)
	}
	if o.Pull {
		report.Pull = outcome(cmp.Or(o.Next, o.Run), application.Failed, unpullable)
		s.pulled = report.Pull.Digest
	}
	changed := !reflect.DeepEqual(report, s.Report)
	s.Report = report
	return changed
}

// render gives the weights to the relays.
func (e *estate) render() bool {
	for i := range e.sites {
		s := &e.sites[i]
		if s.weight > 0 {
			s.called = e.world.Now
		}
		s.weight = e.has(s.name).Weight
	}
	behind := e.rendered < e.watch.revision
	e.rendered = e.world.Revision
	return behind
}

func (e *estate) wait() { e.world.Now = e.world.Now.Add(tick) }

// round lets everybody act once. Time passes if nothing else happens.
func (e *estate) round() {
	busy := e.lead()
	for i := range e.sites {
		busy = e.work(&e.sites[i]) || busy
	}
	if !e.render() && !busy {
		e.wait()
	}
}

func (e *estate) until(done func() bool) *estate {
	e.t.Helper()
	for n := 0; !done(); n++ {
		e.require(n < 500, "progress")
		e.round()
	}
	return e
}

// settle goes on until the status hasn't changed for longer than the deadline.
func (e *estate) settle() *estate {
	e.t.Helper()
	app, since := e.app, e.world.Now
	return e.until(func() bool {
		if e.app != app {
			app, since = e.app, e.world.Now
		}
		return e.world.Now.Sub(since) > 8*tick
	})
}

func asJSON(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}
