package recoveryplan_test

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/controllertest"
	"pentad.dev/pentad/federation/internal/controllers/recovery"
	"pentad.dev/pentad/federation/internal/controllers/recoveryplan"
)

var regions = []string{"hz", "sh", "sz"}

// estate has the state machine and the controllers of plans and runs, in simulated time from midnight. Each region has one center of its name.
type estate struct {
	*controllertest.Machine
	env contract.Env
	red atomic.Bool
	// died has the time of each silent region's last contact.
	died sync.Map
}

func run(t *testing.T, test func(*estate)) {
	synctest.Test(t, func(t *testing.T) {
		e := &estate{Machine: controllertest.New(t)}
		feeds, err := feed.OpenSet("", feed.Options{})
		e.Must(err)
		for _, name := range regions {
			e.Create(name, &v1alpha1.Center{Spec: v1alpha1.CenterSpec{Region: name}})
			e.Create(name, &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{Center: name}})
		}
		e.env = contract.Env{
			View: func() contract.View { return e.View() }, Feeds: feeds, Contacts: e.contacts,
			Heard: func() func(string) bool { return func(string) bool { return true } },
			Readiness: func(contract.View, *v1alpha1.RecoveryPlan) answers.Readiness {
				return answers.Readiness{Light: map[bool]string{true: answers.Red, false: answers.Green}[e.red.Load()]}
			},
		}
		e.elect()
		test(e)
	})
}

// elect replaces the leader with one that remembers nothing.
func (e *estate) elect() {
	e.Elect(e.env, recovery.Kind.Any(), recoveryplan.Kind.Any())
}

func (e *estate) contacts() *contract.Contacts {
	all := &contract.Contacts{At: time.Now(), Listened: time.Hour, Centers: map[contract.Center]contract.Contact{}}
	for _, name := range regions {
		var age time.Duration
		if at, dead := e.died.Load(name); dead {
			age = time.Since(at.(time.Time))
		}
		all.Centers[contract.Center{Region: name, Name: name}] = contract.Contact{Agents: true, Heartbeat: age, Connection: age}
	}
	return all
}

func (e *estate) kill(region string) { e.died.Store(region, time.Now()) }

func encode(o any) []byte {
	value, _ := json.Marshal(o)
	return value
}

func (e *estate) decide(o v1alpha1.Object, action string, d v1alpha1.RecoveryDecision) error {
	return e.Do(&intentpb.Command{Actor: &intentpb.Actor{User: "ops"}, Operation: &intentpb.Command_Act{Act: &intentpb.Act{
		Kind: v1alpha1.KindOf(o), Name: o.GetName(), Uid: string(o.GetUID()), Action: action, Body: encode(d),
	}}})
}

// declare creates and approves a plan with the name of its region. It drains the region, and then has a stage for each step.
func (e *estate) declare(region string, spec v1alpha1.RecoveryPlanSpec, steps ...v1alpha1.RecoveryStep) {
	e.Helper()
	spec.Evacuate.Region, spec.FailbackAfter = region, &metav1.Duration{}
	for _, s := range slices.Insert(steps, 0, v1alpha1.RecoveryStep{Name: "drain", Drain: &v1alpha1.DrainStep{}}) {
		spec.Stages = append(spec.Stages, v1alpha1.RecoveryStage{Steps: []v1alpha1.RecoveryStep{s}})
	}
	e.Create(region, &v1alpha1.RecoveryPlan{Spec: spec})
	e.arm(region)
	pass(5 * time.Second)
}

// store declares a store in hz, and returns the step that moves it. No agent runs, so the move never ends.
func (e *estate) store(spec v1alpha1.StoreSpec) v1alpha1.RecoveryStep {
	spec.Primary = "hz"
	for _, name := range regions {
		spec.Members = append(spec.Members, v1alpha1.StoreMember{Center: name, Cluster: name, Webhook: &v1alpha1.WebhookDriver{URL: "http://" + name + ".test/"}})
	}
	e.Create("db", &v1alpha1.Store{Spec: spec})
	return v1alpha1.RecoveryStep{Name: "db", Stores: []string{"db"}}
}

func (e *estate) plan(name string) *v1alpha1.RecoveryPlan {
	p, _ := v1alpha1.Get[*v1alpha1.RecoveryPlan](e.View().Lookup(), name)
	return p
}

func (e *estate) arm(name string) {
	e.Helper()
	e.Must(e.decide(e.plan(name), v1alpha1.RecoveryApprove, v1alpha1.RecoveryDecision{PlanHash: e.plan(name).Status.PlanHash}))
}

func (e *estate) edit() {
	stored, _ := e.View().Get(v1alpha1.KindRecoveryPlan, "hz")
	p := e.plan("hz").DeepCopy()
	p.Generation++
	p.Spec.FailbackAfter.Duration += time.Second
	e.Must(e.Do(&intentpb.Command{Operation: &intentpb.Command_Update{Update: &intentpb.Update{
		Kind: stored.Kind, Name: p.Name, Value: encode(p), ExpectRevision: stored.Revision,
	}}}))
}

// start creates and approves the Recovery "by-hand".
func (e *estate) start(plan string, mode v1alpha1.SwitchoverMode) *v1alpha1.Recovery {
	e.Create("by-hand", &v1alpha1.Recovery{Spec: v1alpha1.RecoverySpec{Plan: plan, Mode: mode}})
	o, _ := v1alpha1.Get[*v1alpha1.Recovery](e.View().Lookup(), "by-hand")
	e.Must(e.decide(o, v1alpha1.RecoveryApprove, v1alpha1.RecoveryDecision{PlanHash: o.Status.PlanHash}))
	return o
}

func (e *estate) pause() {
	pause := map[string]string{v1alpha1.PauseAnnotation: time.Now().UTC().Format(time.RFC3339) + " alice"}
	e.Create(v1alpha1.EstateName, &v1alpha1.Estate{ObjectMeta: metav1.ObjectMeta{Annotations: pause}})
}

// want checks the message of the plan hz, and the phases of the Recoveries that it has created, which it returns.
func (e *estate) want(message string, phases ...v1alpha1.RecoveryPhase) (runs []*v1alpha1.Recovery) {
	e.Helper()
	var got []v1alpha1.RecoveryPhase
	p := e.plan("hz")
	for o := range v1alpha1.List[*v1alpha1.Recovery](e.View().Lookup()) {
		if metav1.IsControlledBy(o, p) {
			runs, got = append(runs, o), append(got, o.Status.Phase)
		}
	}
	if !strings.Contains(p.Status.Message, message) || !slices.Equal(got, phases) {
		e.Fatalf("got %q with the runs %v, want %q with %v", p.Status.Message, got, message, phases)
	}
	return runs
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}
