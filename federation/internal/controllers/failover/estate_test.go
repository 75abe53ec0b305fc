package failover_test

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/controllertest"
	"pentad.dev/pentad/federation/internal/controllers/failover"
	"pentad.dev/pentad/federation/internal/controllers/recovery"
	"pentad.dev/pentad/federation/internal/controllers/recoveryplan"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/switchover"
)

var centers = []string{"hz-a", "hz-b", "sh-a", "sz-a"}

// fault is what is wrong with a member.
type fault int

const (
	healthy fault = iota
	dead          // its machine is gone
	silent        // its agent is gone
	failed        // its keeper reports a failure
	cutOff        // it doesn't reach the primary
	behind        // it lags by an hour
	older         // its keeper knows no failover
	stalled       // its commits hang
	closed        // it is a primary that has not opened since a restart
)

// estate runs the controllers in simulated time. The test plays the keepers, and the steps of switchovers.
type estate struct {
	*controllertest.Machine
	// faults has the faults by "store/center", and died the time at which a region fell silent.
	faults, died sync.Map
	unserved     atomic.Bool
}

func run(t *testing.T, test func(*estate)) {
	synctest.Test(t, func(t *testing.T) {
		e := &estate{Machine: controllertest.New(t)}
		for _, name := range centers {
			e.Create(name, &v1alpha1.Center{Spec: v1alpha1.CenterSpec{Region: name[:2]}})
			e.Create(name, &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{Center: name}})
		}

		e.elect()
		test(e)
	})
}

func (e *estate) elect() {
	feeds, err := feed.OpenSet("", feed.Options{})
	e.Must(err)

	e.Elect(contract.Env{
		View:     func() contract.View { return e.View() },
		Feeds:    feeds,
		Evidence: e.evidence,
		Contacts: e.contacts,
		Unserved: func([]v1alpha1.PlannedMove) bool { return e.unserved.Load() },
		Heard:    func() func(string) bool { return func(string) bool { return true } },
		Readiness: func(contract.View, *v1alpha1.RecoveryPlan) answers.Readiness {
			return answers.Readiness{Light: answers.Green}
		},
	}, failover.Kind.Any(), recovery.Kind.Any(), recoveryplan.Kind.Any())
}

func (e *estate) contacts() *contract.Contacts {
	all := &contract.Contacts{At: time.Now(), Listened: time.Hour, Centers: map[contract.Center]contract.Contact{}}
	for _, name := range centers {
		contact := contract.Contact{Agents: true}
		if at, gone := e.died.Load(name[:2]); gone {
			contact.Heartbeat, contact.Connection = time.Since(at.(time.Time)), time.Since(at.(time.Time))
		}
		all.Centers[contract.Center{Region: name[:2], Name: name}] = contact
	}
	return all
}

func (e *estate) faultOf(store, center string) fault {
	f, _ := e.faults.LoadOrStore(store+"/"+center, healthy)
	return f.(fault)
}

// set gives a member of the store db a fault, and lets the leader react.
func (e *estate) set(center string, f fault) {
	e.faults.Store("db/"+center, f)
	pass(10 * time.Second)
}

func pass(d time.Duration) {
	time.Sleep(d) // the time is simulated
	synctest.Wait()
}

func (e *estate) evidence(lookup v1alpha1.Lookup) (all []stores.Evidence) {
	for s := range lookup.Stores() {
		one := stores.Evidence{Store: s, Now: time.Now()}
		for _, m := range s.Spec.Members {
			one.Members = append(one.Members, e.member(s, m))
		}
		all = append(all, one)
	}
	return all
}

func (e *estate) member(s *v1alpha1.Store, spec v1alpha1.StoreMember) stores.Member {
	own, primary := e.faultOf(s.Name, spec.Center), spec.Center == s.Status.Primary
	m := stores.Member{StoreMember: spec, Heard: true, Findings: &modelpb.StoreFindings{Open: primary && own != closed}}
	add := func(name string, light modelpb.StoreLight) {
		m.Findings.Checks = append(m.Findings.Checks, &modelpb.StoreCheck{Name: name, Light: light})
	}

	add(fence.CheckOrder, modelpb.StoreLight_STORE_LIGHT_GREEN)
	add(fence.CheckRole, modelpb.StoreLight_STORE_LIGHT_GREEN)
	if own == stalled {
		add(fence.CheckCommits, modelpb.StoreLight_STORE_LIGHT_YELLOW)
	}
	switch own {
	case dead, silent:
		m.Silence = time.Minute
	case failed:
		add(fence.CheckFailed, modelpb.StoreLight_STORE_LIGHT_RED)
	case older:
		return m
	default:
		add(fence.CheckProbes, modelpb.StoreLight_STORE_LIGHT_GREEN)
	}

	m.StandbyLags = map[string]answers.StoreLag{}
	for _, other := range s.Spec.Members {
		theirs := e.faultOf(s.Name, other.Center)
		if own == cutOff || theirs == dead && (other.Center == s.Status.Primary || len(s.Spec.Members) == 2) {
			add(fence.CheckUnreachable, modelpb.StoreLight_STORE_LIGHT_YELLOW)
		}
		if m.StandbyLags[other.Center] = (answers.StoreLag{}); theirs == behind {
			m.StandbyLags[other.Center] = answers.StoreLag{Age: time.Hour}
		}
	}
	return m
}

// synchronous returns a store with failover, whose first member is the primary.
func synchronous(members ...string) v1alpha1.StoreSpec {
	spec := v1alpha1.StoreSpec{
		Primary: members[0], Replication: v1alpha1.ReplicationSynchronous, HoldsPermit: true, Failover: &v1alpha1.StoreFailover{},
	}
	for _, center := range members {
		driver := &v1alpha1.DatabaseDriver{Address: center + ".test:1", Keeper: center + ".test:2"}
		spec.Members = append(spec.Members, v1alpha1.StoreMember{Center: center, Cluster: center, Postgres: driver})
	}
	return spec
}

func (e *estate) store(name string) *v1alpha1.Store {
	s, _ := e.View().Lookup().Store(name)
	return s
}

func (e *estate) report(reports *intentpb.StoreReports) {
	e.Must(e.Do(&intentpb.Command{Operation: &intentpb.Command_StoreReports{StoreReports: reports}}))
}

// adopt creates a store whose primary is seen to work as declared.
func (e *estate) adopt(name string, spec v1alpha1.StoreSpec) {
	e.Create(name, &v1alpha1.Store{Spec: spec})
	e.report(&intentpb.StoreReports{Observations: []*intentpb.MemberObservation{
		{Store: name, Member: spec.Primary, Version: e.store(name).SpecVersion(), Open: true, HoldsPermit: true, Waits: true},
	}})
}

// protect creates and arms a store, and proves its guarantee.
func (e *estate) protect(name string, spec v1alpha1.StoreSpec) {
	e.adopt(name, spec)
	e.arm(name, "ops")
	e.resync(name)
}

func (e *estate) act(o v1alpha1.Object, user, action, hash string) error {
	return e.Do(&intentpb.Command{Actor: &intentpb.Actor{User: user}, Operation: &intentpb.Command_Act{Act: &intentpb.Act{
		Kind: v1alpha1.KindOf(o), Name: o.GetName(), Uid: string(o.GetUID()), Action: action, Body: []byte(`{"planHash":"` + hash + `"}`),
	}}})
}

func (e *estate) arm(name, user string) {
	e.Helper()
	e.Must(e.act(e.store(name), user, v1alpha1.StoreApprove, e.store(name).Status.Failover.PlanHash))
	pass(5 * time.Second)
}

func (e *estate) edit(change func(*v1alpha1.StoreSpec)) {
	stored, _ := e.View().Get(v1alpha1.KindStore, "db")
	s := e.store("db").DeepCopy()
	s.Generation++
	change(&s.Spec)

	value, _ := json.Marshal(s)
	update := &intentpb.Update{Kind: stored.Kind, Name: s.Name, Value: value, ExpectRevision: stored.Revision}
	e.Must(e.Do(&intentpb.Command{Operation: &intentpb.Command_Update{Update: update}}))
}

func (e *estate) resync(name string) {
	resync := &intentpb.Resync{Store: name, Token: e.View().Ownership().Stores[name].Token}
	e.Must(e.Do(&intentpb.Command{Operation: &intentpb.Command_Resync{Resync: resync}}))
	e.obey(name)
	pass(5 * time.Second)
}

// obey reports the order in force for all members that live.
func (e *estate) obey(name string) {
	s := e.View().Ownership().Stores[name]
	for _, member := range s.Members {
		if s.Order != nil && e.faultOf(name, member) != dead {
			e.report(&intentpb.StoreReports{Reports: []*intentpb.StoreReport{
				{Store: name, Member: member, SwitchoverUid: s.Order.UID, Step: uint32(s.Order.Step), Token: s.Order.Token},
			}})
		}
	}
}

// finish carries out the switchover that moves db, and returns it.
func (e *estate) finish() *switchover.Switchover {
	e.Helper()
	name := e.store("db").Status.Switchover
	sw := func() *switchover.Switchover { return e.View().Ownership().Switchovers[name] }
	if sw() == nil {
		e.Fatalf("no switchover runs: %+v", e.store("db").Status.Failover)
	}

	do := func(c *intentpb.Command) {
		e.Must(e.Do(c))
		for _, move := range slices.Concat(sw().Plan.Stores, sw().Plan.Stores) {
			e.obey(move.Store)
		}
	}
	uid := sw().UID
	do(&intentpb.Command{Operation: &intentpb.Command_Freeze{Freeze: &intentpb.Freeze{Switchover: name, Uid: uid}}})
	waited := &intentpb.WaitedOut{Switchover: name, Uid: uid, Freeze: sw().Freeze, Term: 1}
	do(&intentpb.Command{Operation: &intentpb.Command_WaitedOut{WaitedOut: waited}})
	do(&intentpb.Command{Operation: &intentpb.Command_Commit{Commit: &intentpb.Commit{Switchover: name, Uid: uid}}})
	do(&intentpb.Command{Operation: &intentpb.Command_Converged{Converged: &intentpb.Converged{Switchover: name, Uid: uid}}})

	pass(5 * time.Second)
	return sw()
}

// want compares the check failover of db, and the phases of all Switchovers.
func (e *estate) want(light, finding string, phases ...v1alpha1.SwitchoverPhase) {
	e.Helper()
	var got []v1alpha1.SwitchoverPhase
	for o := range e.View().Lookup().Switchovers() {
		got = append(got, o.Status.Phase)
	}

	checks := stores.State(e.evidence(e.View().Lookup())[0]).Checks
	check := checks[slices.IndexFunc(checks, func(c answers.StoreCheck) bool { return c.Name == "failover" })]
	if check.Light != light || !strings.Contains(check.Finding, finding) || !slices.Equal(got, phases) {
		e.Fatalf("got %s %q and the switchovers %v, want %s %q and %v", check.Light, check.Finding, got, light, finding, phases)
	}
}
