package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

func healthyStore(name string) answers.Store {
	return answers.Store{
		Name: name, Driver: "postgres", Replication: "Synchronous", State: "Open", Primary: "sh-a", Token: "7", Light: answers.Green,
		Members: []answers.StoreMember{
			{Center: "sh-a", Cluster: "sh-a-1", Address: "10.2.0.5:5432", Role: answers.RolePrimary, State: answers.MemberOpen, Version: "18"},
			{Center: "sz-a", Cluster: "sz-a-1", Address: "10.3.0.5:5432", Role: answers.RoleStandby, State: answers.MemberClosed, Version: "18", Lag: 31 * time.Millisecond, LagBytes: 8192},
		},
		Checks: []answers.StoreCheck{{Member: "sz-a", Name: "replication", Light: answers.Green, Finding: "it follows the primary"}},
		Moves: []answers.StoreMove{
			{Store: name, Switchover: "leave-hz", Phase: "Done", From: "hz-a", To: "sh-a", Time: fixtureNow.Add(-time.Hour), LossUnknown: true, WithoutWrites: new(8400 * time.Millisecond)},
		},
	}
}

func failingStore(name string) answers.Store {
	s := healthyStore(name)
	s.Light, s.Members[1].State = answers.Red, answers.MemberUnknown
	s.Checks[0] = answers.StoreCheck{Member: "sz-a", Name: "keeper", Light: answers.Red, Finding: "the keeper doesn't report", Remedy: "start `pentad keeper`"}
	s.Outage = &answers.Outage{
		Since: fixtureNow.Add(-42 * time.Second), Reason: answers.OutageStandbys,
		Message: "no standby acknowledges commits", Remedy: "see `pentad store show " + name + "`",
	}
	return s
}

func (f *fixture) putStores(all ...answers.Store) {
	f.answer("/v1/stores", answers.Stores{Stores: all})
	for _, s := range all {
		f.answer("/v1/stores/"+s.Name, answers.OneStore{Store: s})
		f.put(&v1alpha1.Store{ObjectMeta: metav1.ObjectMeta{Name: s.Name}})
	}
}

func TestStoresInEachState(t *testing.T) {
	f := newFixture(t)
	f.putStores()
	f.golden("stores-empty", "/stores")
	f.putStores(healthyStore("users-1"))
	f.see("/stores", "All stores take writes")

	webhook := answers.Store{Name: "ledger", Driver: v1alpha1.DriverWebhook, Replication: "Asynchronous", State: "Open", Primary: "sh-b"}
	f.putStores(webhook, healthyStore("users-1"), failingStore("users-2"))
	f.kill("sz-a")
	f.see("/stores", "No writes in 1 of 3 stores", "servers are missing")
	f.see("/stores/users-2", "Members")
	f.golden("stores-failing", "/stores")
	f.golden("stores-one", "/stores/users-2")
	f.see("/stores/none", "Not found")
}

func TestAStoreIsNotGoodWithoutItsKeepersReport(t *testing.T) {
	for state, want := range map[string]tone{answers.MemberOpen: good, answers.MemberUnknown: unknown, answers.MemberDown: bad, answers.MemberClosed: bad} {
		s := healthyStore("a")
		s.Members[0].State = state
		if got, _ := storeWrites(s); got != want {
			t.Errorf("primary %s: got %s, want %s", state, got, want)
		}
	}
}

func TestTablesAreFilteredAndPagedWithProblemsFirst(t *testing.T) {
	f := newFixture(t)
	var all []answers.Store
	for i := range 120 {
		all = append(all, healthyStore(fmt.Sprintf("users-%03d", i)))
	}
	f.putStores(append(all, failingStore("zeta"))...)
	for query, want := range map[string]int{"": 50, "page=3": 21, "page=99999999999999999999": 21, "page=-1": 50, "q=USERS-11": 10, "show=problems": 1, "q=x": 0} {
		if got := strings.Count(f.get("/stores?"+query), `<tr id=`); got != want {
			t.Errorf("%q: got %d rows, want %d", query, got, want)
		}
	}
	f.see("/stores", "Lag zeta")
	f.see("/stores?q=users&page=2", "51–100 of 120", "/stores?page=3&amp;q=users")
}

func TestHostileTextInStoresStaysText(t *testing.T) {
	f := newFixture(t)
	s := failingStore("a")
	s.Primary, s.Degraded, s.Outage.Message, s.Switchover = hostile, hostile, "`"+hostile+"`", hostile
	f.putStores(s)
	f.see("/stores?q=%3Cscript%3E", `<script>alert("x")`)
	f.see("/stores/a", `<script>alert("x")`)
}

func TestTwoWritersAreNotShownAsNoWrites(t *testing.T) {
	s := failingStore("users-1")
	s.Outage.Reason = answers.OutageTwoWriters

	f := newFixture(t)
	f.putStores(s)
	f.see("/stores", "Data at risk")
}
