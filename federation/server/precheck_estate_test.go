package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/events"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/switchover"
)

// reporting is an estate with the store db, whose members have keepers. The test writes the agents' reports itself, so it needs no database.
type reporting struct {
	*units
	logs map[string]*feed.Log // by center
}

// newReporting starts three servers. The agents and the API client use one that doesn't lead.
func newReporting(t *testing.T) (r *reporting, follower int) {
	t.Helper()
	r = &reporting{units: &units{estate: newEstate(t, 3)}, logs: map[string]*feed.Log{}}
	follower = (r.leader() + 1) % 3
	eventually(t, "newest level", patient, func() bool { return r.servers[follower].machine.Level() == level.Known })
	r.api = r.operator(follower)
	store := &v1alpha1.Store{ObjectMeta: named("db"), Spec: v1alpha1.StoreSpec{Primary: "hz-a", Replication: v1alpha1.ReplicationSynchronous}}
	for i, name := range centers() {
		create(t, r.api.Centers(), center(name, regions[name]))
		create(t, r.api.Clusters(), &v1alpha1.Cluster{ObjectMeta: named(cluster(name)), Spec: v1alpha1.ClusterSpec{Center: name}})
		store.Spec.Members = append(store.Spec.Members, v1alpha1.StoreMember{Center: name, Cluster: cluster(name), Postgres: &v1alpha1.DatabaseDriver{
			Address: fmt.Sprint("127.0.0.1:", 1+i), Keeper: fmt.Sprint("127.0.0.1:", 11+i), // nothing dials them
		}})
		set, err := feed.OpenSet("", feed.Options{})
		check(t, err)
		r.logs[name] = set.Log(model.ReportsFeed(cluster(name)))
		_, err = r.logs[name].Begin(1<<50, nil)
		check(t, err)
		publisher, err := feed.NewPublisher(feed.PublisherConfig{Set: set, OnAhead: func(feed.ID, feed.Position) {}, One: []feed.Peer{{
			Name: r.configs[follower].Name, Address: r.configs[follower].Listen.GRPC,
			TLS: r.source(identity.RoleAgent, cluster(name)).Client(identity.RoleServer),
		}}})
		check(t, err)
		r.runs("publisher", publisher.Run)
	}
	create(t, r.api.Stores(), store)
	create(t, r.api.Unitizations(), users(shortestPermit))
	return r, follower
}

func (r *reporting) write(center, kind string, report proto.Message) {
	r.t.Helper()
	value, err := model.Encode(report)
	check(r.t, err)
	_, err = r.logs[center].Commit(feed.Change{Kind: kind, Key: "db", Value: value})
	check(r.t, err)
}

// finds writes the findings of all members. Tests call it while they wait, so that findings don't become stale on a slow machine.
func (r *reporting) finds(all map[string]*modelpb.StoreFindings) {
	r.t.Helper()
	for center, f := range all {
		f.Store, f.Member, f.ReportedUnixMs = "db", center, time.Now().UnixMilli()
		r.write(center, model.KindStoreFindings, f)
	}
}

// obey reports the order in force as carried out, at all members that it is for.
func (r *reporting) obey() {
	r.t.Helper()
	order := r.state().Stores["db"].Order
	for _, center := range centers() {
		if order != nil && (order.Member == "" || order.Member == center) {
			r.write(center, model.KindStoreReport, &modelpb.StoreReport{
				Store: "db", Member: center, Action: modelpb.StoreAction(order.Action), SwitchoverUid: order.UID, Step: uint32(order.Step), Token: order.Token,
			})
		}
	}
}

func TestFindingsReachThePrecheckTheApprovalAndTheStatus(t *testing.T) {
	t.Parallel()
	r, follower := newReporting(t)
	full := &modelpb.StoreCheck{Name: "disk", Light: modelpb.StoreLight_STORE_LIGHT_RED, Finding: "2 MB are free", Remedy: "add space"}
	findings := map[string]*modelpb.StoreFindings{"hz-a": {Open: true}, "sh-a": {Checks: []*modelpb.StoreCheck{full}}, "sz-a": {}}
	until := func(what string, ok func() (bool, any)) {
		t.Helper()
		comes(t, what, func() error {
			r.finds(findings)
			if is, got := ok(); !is {
				return fmt.Errorf("got %+v", got)
			}
			return nil
		})
	}

	until("the condition", func() (bool, any) {
		store, err := r.api.Stores().Get(t.Context(), "db", metav1.GetOptions{})
		check(t, err)
		c := meta.FindStatusCondition(store.Status.Conditions, v1alpha1.ConditionPrecheckPasses)
		return c != nil && c.Status == metav1.ConditionFalse && c.Message == "check disk of member sh-a: 2 MB are free (add space)", c
	})
	r.plan("out", moveTo(v1alpha1.SwitchoverPlanned, "sh-a"))
	s := r.read("out") // a read waits until the follower has the switchover, but explain doesn't
	until("the precheck", func() (bool, any) {
		p := r.explain("out").Precheck
		return len(p) == 1 && p[0].Light == answers.Red && p[0].Checks[0].Name == "disk", p
	})
	until("the refusal", func() (bool, any) {
		_, err := r.api.Switchovers().Approve(t.Context(), "out", s.Status.PlanHash)
		return apierrors.IsInvalid(err) && strings.Contains(err.Error(), "store db, check disk of member sh-a: 2 MB are free"), err
	})
	_, err := r.api.Switchovers().ApproveIgnoringPrecheck(t.Context(), "out", s.Status.PlanHash)
	check(t, err)
	r.told(follower, "out", reasonPrecheckIgnored, 1)
	until("the event at another server", func() (bool, any) {
		all, _ := r.servers[(follower+1)%3].events.List()
		if slices.ContainsFunc(all, func(c events.Change) bool { return c.Event.GetReason() == reasonPrecheckIgnored }) {
			return true, nil
		}
		r.servers[follower].recordIgnoredChecks(t.Context(), s, "ops", []string{"again"}) // a busy machine may miss the short time limit
		return false, all
	})

	r.reaches("out", switchover.PhaseFencing, patient)
	findings["hz-a"].Doing = "Fence: restart"
	until("the member that hangs", func() (bool, any) {
		details := strings.Join(r.explain("out").Details, "\n")
		return strings.Contains(details, "its keeper works on Fence: restart") && strings.Contains(details, "pentad switchover abort out"), details
	})
	until("the end", func() (bool, any) {
		r.obey()
		return r.phase("out") == switchover.PhaseDone, r.state().Waiting("out")
	})

	findings["hz-a"] = &modelpb.StoreFindings{Moves: []*modelpb.StoreMove{{SwitchoverUid: string(s.UID), Loss: &modelpb.StoreLoss{Compared: true}}}}
	findings["sh-a"] = &modelpb.StoreFindings{Open: true, Moves: []*modelpb.StoreMove{{SwitchoverUid: string(s.UID), LastCommitUnixUs: 1e6, OpenedUnixUs: 25e5}}}
	until("the measurements", func() (bool, any) {
		m := r.read("out").Status.Measured
		return len(m) == 1 && m[0].WithoutWrites != nil && m[0].WithoutWrites.Duration == 1500*time.Millisecond &&
			m[0].Lost != nil && *m[0].Lost == v1alpha1.LostWrites{}, m
	})

	for i := range r.servers {
		if i != follower {
			r.stop(i)
		}
	}
	viewer, err := client.New(client.Config{
		Endpoints: []string{r.configs[follower].Listen.API}, Timeout: patient,
		TLS: r.source(identity.RoleOperator, "reader", "pentad:viewers").Client(identity.RoleServer),
	})
	check(t, err)
	t.Cleanup(viewer.Close)
	findings["sz-a"].Error = "connection refused"
	until("an answer without a quorum", func() (bool, any) {
		found, err := viewer.StoreState(t.Context(), "db")
		check(t, err)
		return found.Primary == "sh-a" && found.Members[2].State == answers.MemberUnknown && len(found.Moves) == 1 && found.Moves[0].Loss != nil, found
	})
	if all, err := viewer.StoreStates(t.Context()); err != nil || len(all.Stores) != 1 || all.Stores[0].Light != answers.Red {
		t.Errorf("the list: %+v, %v", all, err)
	}
	if _, err := viewer.StoreState(t.Context(), "other"); !apierrors.IsNotFound(err) {
		t.Errorf("an unknown store: %v", err)
	}
	status := r.servers[follower].status().Stores
	if len(status) != 1 || !slices.ContainsFunc(status[0].Red, func(line string) bool { return strings.Contains(line, "connection refused") }) ||
		status[0].WithoutWrites == nil || status[0].Lost == nil {
		t.Errorf("the status page has %+v", status)
	}
}
