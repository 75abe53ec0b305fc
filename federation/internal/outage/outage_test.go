package outage

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/conditions"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/federation/survey"
)

func TestEachCauseIsNamedWithItsUsersAndItsRemedy(t *testing.T) {
	const one, two = "users, shards 0-3,9 (unit one)", "users, shards 4-8 (unit two)"
	for name, c := range map[string]struct {
		change func(*estate)
		// want has a question mark after each reason that is Unknown.
		want, says string
	}{
		"all is well":            {func(*estate) {}, "", ""},
		"a frozen region":        {func(e *estate) { e.freeze(time.Minute, "a1", "a2") }, one + " Silent; store db Silent", "--from-region a"},
		"a frozen center":        {func(e *estate) { e.freeze(time.Minute, "a1") }, one + " Silent; store db Silent", "--from-center a1"},
		"a center without units": {func(e *estate) { e.freeze(time.Minute, "a2") }, "", ""},
		"a short silence":        {func(e *estate) { e.freeze(6*time.Second, "a1") }, one + " Silent?; store db Silent?", "check the agent"},
		"a second open webhook": {func(e *estate) {
			e.facts.OpenWebhooks = map[string][]v1alpha1.StoreMember{"db": e.db.Spec.Members}
		}, one + " " + answers.OutageTwoWriters + "?; store db " + answers.OutageTwoWriters + "?", "close the member in b1"},
		"an asynchronous store": {func(e *estate) {
			e.freeze(time.Minute, "a1")
			e.db.Spec.Replication = v1alpha1.ReplicationAsynchronous
		}, one + " Silent; store db Silent", "--accept-data-loss"},
		"a second store is closed, and the first is in doubt": {func(e *estate) {
			pay := e.db.DeepCopy()
			pay.Name = "pay"
			pay.Status.State = v1alpha1.StoreClosed

			e.facts.Stores = append(e.facts.Stores, stores.Evidence{Store: pay})
			e.facts.Drivers["db"] = "refused"
			e.users.Spec.Units[0].AdditionalStores = []string{"pay"}
		}, one + " Moving; store db PrimaryFails?; store pay Moving", "store pay: closed"},
		"a store without a unit": {func(e *estate) {
			e.freeze(time.Minute, "a1")
			e.users.Spec.Units[0].Store = ""
		}, one + " Silent; store db Silent", "pentad store move db --to b1"},
		"a plan that leaves such a store behind": {func(e *estate) {
			e.freeze(time.Minute, "a1")
			e.users.Spec.Units[0].Store = ""
			e.facts.Advice = func([]string) (string, []string) { return "start the plan", []string{"store db"} }
		}, one + " Silent; store db Silent", "pentad store move db --to b1"},
		"a plan": {func(e *estate) {
			e.freeze(time.Minute, "a1", "a2")
			e.facts.Advice = func(dead []string) (string, []string) { return fmt.Sprint("leave ", dead), nil }
		}, one + " Silent; store db Silent", "leave [a1 a2]"},
		"only the agent is dead": {func(e *estate) { e.facts.Silence["b1"] = time.Minute }, two + " Silent?", "no agent is heard in cluster b1"},
		"only relays are dead":   {func(e *estate) { delete(e.facts.Load.Relays, "b1") }, two + " NoRelay?", "start the relays in b1"},
		"calls show that they were needed": {func(e *estate) {
			delete(e.facts.Load.Relays, "b1")
			e.fail("orders", "two", "a1", 30)
		}, two + " NoRelay; service orders, shards 4-8 (unit two) CallsFail", "calls fail, and no relay"},
		"a second active cell serves": {func(e *estate) {
			e.users.Status.Ranges[2].Cells = []string{"two.a2", "two.b1"}
			e.freeze(time.Minute, "a2")
		}, "", ""},
		"a cell without instances": {func(e *estate) { delete(e.facts.Services["orders"].Cells, "two.b1") }, two + " NoReadyInstance", "orders is ready in two.b1"},
		"a webhook fails":          {func(e *estate) { e.facts.Drivers["db"] = "refused" }, one + " PrimaryFails?; store db PrimaryFails?", "refused"},
		"no report on the primary": {func(e *estate) { clear(e.facts.Drivers) }, one + " PrimaryFails?; store db PrimaryFails?", "has not reported"},
		"a switchover": {func(e *estate) {
			e.users.Status.Ranges[3].State, e.users.Status.Ranges[3].Switchover = v1alpha1.RangeFrozen, "move"
		}, "users, shard 9 (unit one) Moving", "explain move"},
		"a server that is cut off": {func(e *estate) {
			e.facts.Leaderless = time.Minute
			e.freeze(time.Minute, "b1")
		}, one + " NoLeader?; " + two + " NoLeader?; store db NoLeader?", "ask a server in another region"},
		"healthy instances fail": {func(e *estate) { e.fail("orders", "two", "a1", 100) }, two + " CallsFail; service orders, shards 4-8 (unit two) CallsFail", "100 %"},
		"relays can't render it": {func(e *estate) {
			e.facts.Unserved = map[string][]survey.Problem{"orders": {{Reason: v1alpha1.ReasonNotServed, Message: "too large"}}}
		}, one + " StaleDataPlanes?; " + two + " StaleDataPlanes?; service orders StaleDataPlanes?", "too large"},
		"the store has moved alone": {func(e *estate) {
			e.db.Status.Primary = "b1"
			e.fail("orders", "one", "a1", 100)
		}, one + " CallsFail; service orders, shards 0-3,9 (unit one) CallsFail", "the primary of store db is in b1"},
		"a guard hangs":       {func(e *estate) { e.facts.Load.Guarded = map[string]bool{"one.a1": true} }, two + " NoGuard?", "sidecars of two.b1"},
		"the only call fails": {func(e *estate) { e.facts.Load.Troubled[load.Key{Service: "catalog"}] = load.Counts{Failed: 1} }, "", ""},
		"a few calls fail":    {func(e *estate) { e.fail("catalog", "", "a1", 10) }, "", ""},
		"the calls of one center fail": {func(e *estate) {
			e.fail("catalog", "", "a1", 0)
			e.fail("catalog", "", "b1", 40)
		}, "service catalog CallsFail", "40 % of the calls from b1 fail"},
		"a service without instances": {func(e *estate) { e.facts.Services["catalog"] = Presence{} }, "service catalog NoReadyInstance", "service show catalog"},
		"a service behind faulty gateways": {func(e *estate) {
			e.facts.Services["catalog"] = Presence{Clusters: []string{"a2"}, BehindGateways: []string{"a1", "a2"}}
			e.facts.Gateways = map[string]string{"a2": "revoked"}
		}, "service catalog GatewaysFail?", "in cluster a2: revoked"},
		"a service of a lost center": {func(e *estate) {
			e.facts.Services["catalog"] = Presence{Clusters: []string{"a2"}}
			e.freeze(time.Minute, "a2")
		}, "service catalog Silent", "center a2"},
	} {
		e, w := newEstate(), Watcher{}
		c.change(e)
		found := w.Look(e.facts).List
		var got []string
		for _, o := range found {
			got = append(got, o.Subject()+" "+o.Reason+map[bool]string{true: "?"}[o.Unknown])
		}
		if strings.Join(got, "; ") != c.want || !strings.Contains(fmt.Sprint(found), c.says) {
			t.Errorf("%s: got %q, want %q with %q: %+v", name, got, c.want, c.says, found)
		}
	}
}

func TestAnUnfinishedAdoptionIsNamedAndGetsNoAdviceToMove(t *testing.T) {
	e := newEstate()
	e.db.Status.Unproven = v1alpha1.UnprovenPrimary
	e.facts.Drivers["db"] = "refused"

	found := new(Watcher).Look(e.facts).List
	if len(found) != 2 {
		t.Fatalf("got %+v, want the outages of the store and its unit", found)
	}
	for _, o := range found {
		if !strings.Contains(o.Message, "the adoption is unfinished") || strings.Contains(o.Remedy, "Disaster") {
			t.Errorf("got %+v, want the unfinished adoption, and no Disaster", o)
		}
	}
}

func TestAServerThatHasJustBegunToListenSaysUnknown(t *testing.T) {
	e := newEstate()
	e.facts.Up = time.Second
	e.freeze(time.Minute, "a1", "a2", "b1") // it was suspended itself
	if found := new(Watcher).Look(e.facts); found.Unknown == "" || len(found.List) > 0 || Observations(e, found) != nil {
		t.Errorf("got %+v, want Unknown, no outage and no condition", found)
	}
}

func TestAServiceWithoutAnyInstanceIsAnOutageOnlyAfterItsLoss(t *testing.T) {
	e, w := newEstate(), Watcher{}
	for _, step := range []struct {
		at              time.Duration
		catalog         Presence
		outages, vacant int
	}{
		{0, Presence{Vacant: true}, 0, 1}, {time.Second, Presence{Clusters: []string{"a1"}}, 0, 0}, {time.Minute, Presence{Vacant: true}, 1, 0},
		{missedFor, Presence{Vacant: true}, 1, 0}, {2 * missedFor, Presence{Vacant: true}, 0, 1},
	} {
		e.facts.Now, e.facts.Services = start.Add(step.at), map[string]Presence{"orders": e.facts.Services["orders"], "catalog": step.catalog}
		if found := w.Look(e.facts); len(found.List) != step.outages || len(found.Vacant) != step.vacant {
			t.Errorf("%+v: got %+v", step, found)
		}
	}
}

func TestAFrozenRegionMakesItsObjectsNotReadyUntilItIsBack(t *testing.T) {
	e, w, reporter := newEstate(), Watcher{}, conditions.Reporter{}
	objects, entries := map[string]v1alpha1.Object{"users": e.users, "db": e.db}, 0
	for s := range 60 { // region a is frozen from 10 s to 50 s
		e.facts.Now = start.Add(time.Duration(s) * time.Second)
		if e.freeze(0, "a1", "a2"); 10 <= s && s < 50 {
			e.freeze(time.Duration(s-10)*time.Second, "a1", "a2")
		}
		found := w.Look(e.facts)
		due := reporter.Report(e.facts.Now, Observations(e, found))
		entries += min(len(due), 1)
		for i, c := range conditions.Of(due) {
			v1alpha1.SetReported(objects[due[i].GetName()], c, e.facts.Now)
		}
		for name, o := range objects {
			v1alpha1.SetReady(o, e.facts.Now)
			if ready := meta.IsStatusConditionTrue(v1alpha1.Conditions(o), v1alpha1.ConditionReady); ready != (s < 20 || s >= 50) {
				t.Fatalf("at %d s, %s has %+v", s, name, v1alpha1.Conditions(o))
			}
		}
		if s == 45 {
			restarted := e.facts
			restarted.Up = lostAfter
			if since, other := found.List[0].Since.Sub(start), new(Watcher).Look(restarted).List[0].Since.Sub(start); since != 10*time.Second || other != 20*time.Second {
				t.Errorf("it began at %s, and at %s for a restarted server; want the last contact, and the time of the condition", since, other)
			}
		}
	}
	if entries != 3 {
		t.Errorf("the log got %d entries, want one for each change", entries)
	}
	if e.level--; Observations(e, w.Look(e.facts)) != nil {
		t.Error("the condition is reported beside servers that refuse it")
	}
}

func TestFailuresFromBeforeARepairAreNoCertainOutage(t *testing.T) {
	e, w := newEstate(), Watcher{}
	e.fail("orders", "two", "a1", 100)
	e.freeze(time.Minute, "b1")
	w.Look(e.facts)
	e.freeze(0, "b1")
	for _, after := range []time.Duration{time.Second, reportedFor} {
		e.facts.Now = start.Add(after)
		got, want := w.Look(e.facts).List, after < reportedFor
		if len(got) != 2 || got[0].Unknown != want || got[1].Unknown != want {
			t.Errorf("after %s: got %+v, want the unit and its service with Unknown %t", after, got, want)
		}
	}
}

func TestOnlyADeclaredGatewayForUsersIsMissed(t *testing.T) {
	e := newEstate()
	routed := v1alpha1.ServicePolicySpec{Service: "orders", Gateway: &v1alpha1.GatewayRoutes{}}
	e.policies = append(e.policies, &v1alpha1.ServicePolicy{Spec: routed})
	e.facts.GatewayReports = []load.GatewayReport{
		{Relay: "a1/one", NoUsersGateway: true}, {Relay: "b1/one"}, {Relay: "b1/two", NoUsersGateway: true},
	}
	if found := new(Watcher).Look(e.facts).List; len(found) > 0 {
		t.Errorf("without the annotation: got %+v, want no outage", found)
	}

	for _, c := range e.clusters {
		c.Annotations = map[string]string{v1alpha1.GatewayAnnotation: "true"}
	}
	found := new(Watcher).Look(e.facts).List
	if len(found) != 1 || !found[0].Unknown || !strings.HasSuffix(found[0].Message, "no gateway is connected in a1") {
		t.Errorf("got %+v, want an unknown outage that names only a1", found)
	}
}
