package v1alpha1

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var databaseDrivers = []string{DriverPostgres, DriverMySQL, DriverQuorum, DriverPatroni}

// drivenBy makes a member name one driver with a keeper.
func drivenBy(m *StoreMember, driver string) {
	*m = StoreMember{Center: m.Center, Cluster: m.Cluster}
	field := map[string]**DatabaseDriver{DriverPostgres: &m.Postgres, DriverMySQL: &m.MySQL, DriverQuorum: &m.Quorum, DriverPatroni: &m.Patroni}
	*field[driver] = &DatabaseDriver{Address: m.Center + ".example:5432", Keeper: m.Center + ".example:7450"}
}

// database returns a Store with a driver and n members, after the edits. It is Synchronous, unless the driver is patroni.
func database(driver string, n int, edits ...func(*StoreSpec)) *Store {
	var centers []string
	for i := range n {
		centers = append(centers, fmt.Sprint("c", i))
	}
	s := store("orders", centers...)
	s.Spec.Replication, s.Spec.HoldsPermit = ReplicationSynchronous, false
	if driver == DriverPatroni {
		s.Spec.Replication = ReplicationAsynchronous
	}
	for i := range s.Spec.Members {
		drivenBy(&s.Spec.Members[i], driver)
	}
	for _, edit := range edits {
		edit(&s.Spec)
	}
	return s
}

func asynchronous(s *StoreSpec) { s.Replication = ReplicationAsynchronous }

func waitingFor(n int32) func(*StoreSpec) { return func(s *StoreSpec) { s.Acknowledgements = n } }

func TestEachDriverIsNamedByItsField(t *testing.T) {
	for _, driver := range databaseDrivers {
		s := database(driver, 3)
		expect(t, Validate(s))
		name, addresses := s.Spec.Members[1].Driver()
		if name != driver || addresses.Address != "c1.example:5432" || s.Spec.Driver() != driver || !s.Spec.HasKeepers() {
			t.Errorf("driver %s: the member names %s with %+v, and the spec names %s", driver, name, addresses, s.Spec.Driver())
		}
	}
	if store("orders", "hz-a").Spec.HasKeepers() {
		t.Error("a store with webhooks has keepers")
	}
}

func TestTheAddressesOfAMemberAreHostAndPort(t *testing.T) {
	const at, want = "spec.members[1].postgres.address", "must be host:port"
	for address, mistakes := range map[string][]mistake{
		"db1:5432":           nil,
		"127.0.0.1:1":        nil,
		"[2001:db8::1]:5432": nil,
		"":                   {{at, "", "Required value: " + want}},
		"db1":                {{at, "db1", want}},
		"db1:0":              {{at, "db1:0", want}},
		"db1:65536":          {{at, "db1:65536", want}},
		"DB1:5432":           {{at, "DB1:5432", want}},
		"0.0.0.0:5432":       {{at, "0.0.0.0:5432", want}},
		"postgres://db1:1":   {{at, "postgres://db1:1", want}},
		"db1,db2:5432":       {{at, "db1,db2:5432", want}},
		"db1:1 options=x":    {{at, "db1:1 options=x", want}},
		"me:secret@db1:5432": {{at, "…@db1:5432", want}},
		"c0.example:5432":    {{at, "c0.example:5432", "spec.members[0].postgres.address has this address already"}},
		"c0.example:7450":    {{at, "c0.example:7450", "spec.members[0].postgres.keeper has this address already"}},
		"c1.example:7450":    {{"spec.members[1].postgres.keeper", "c1.example:7450", at + " has this address already"}},
	} {
		t.Run(address, func(t *testing.T) {
			expect(t, Validate(database(DriverPostgres, 2, func(s *StoreSpec) { s.Members[1].Postgres.Address = address })), mistakes...)
		})
	}
	noKeeper := database(DriverMySQL, 2, func(s *StoreSpec) { s.Members[0].MySQL.Keeper = "" })
	expect(t, Validate(noKeeper), mistake{"spec.members[0].mysql.keeper", "", "such as db1.example.com:7450"})
}

func TestAStorePromisesOnlyWhatItsDriverCanKeep(t *testing.T) {
	holding := func(s *StoreSpec) { s.HoldsPermit = true }
	limit := func(d time.Duration) func(*StoreSpec) {
		return func(s *StoreSpec) { s.LossLimit = &metav1.Duration{Duration: d} }
	}
	const acks = "spec.acknowledgements"
	for name, c := range map[string]struct {
		object *Store
		want   []mistake
	}{
		"two drivers in a store": {database(DriverPostgres, 2, func(s *StoreSpec) { drivenBy(&s.Members[1], DriverMySQL) }),
			[]mistake{{"spec.members[1].mysql", "", "all members must name the same one"}}},
		"a keeper beside a webhook": {edited(func(s *Store) { drivenBy(&s.Spec.Members[1], DriverPostgres) }),
			[]mistake{{"spec.members[1].postgres", "", "the first member names the driver webhook"}}},
		"two drivers in a member": {database(DriverPostgres, 1, func(s *StoreSpec) { s.Members[0].Patroni = s.Members[0].Postgres }),
			[]mistake{{"spec.members[0].patroni", "", "already names the driver postgres"}}},
		"four semi-synchronous":  {database(DriverMySQL, 4), []mistake{{"spec.replication", "Synchronous", "declare at most 3 members"}}},
		"four asynchronous":      {database(DriverMySQL, 4, asynchronous), nil},
		"an asynchronous quorum": {database(DriverQuorum, 3, asynchronous), []mistake{{"spec.replication", "Asynchronous", "must be Synchronous"}}},
		"a synchronous patroni": {database(DriverPatroni, 2, func(s *StoreSpec) { s.Replication = ReplicationSynchronous }),
			[]mistake{{"spec.replication", "Synchronous", "must be Asynchronous"}}},
		"postgres with a permit": {database(DriverPostgres, 3, holding), nil},
		"mysql with a permit":    {database(DriverMySQL, 3, holding), nil},
		"quorum with a permit":   {database(DriverQuorum, 3, holding), []mistake{{"spec.holdsPermit", true, "must be false with the driver quorum"}}},
		"patroni with a permit":  {database(DriverPatroni, 2, holding), []mistake{{"spec.holdsPermit", true, "must be false with the driver patroni"}}},
		"a limit of a day":       {database(DriverPostgres, 2, limit(24*time.Hour)), nil},
		"a limit of nothing":     {database(DriverPostgres, 2, limit(0)), []mistake{{"spec.lossLimit", "0s", "must be above 0s"}}},
		"a limit above a day":    {database(DriverPostgres, 2, limit(25*time.Hour)), []mistake{{"spec.lossLimit", "25h0m0s", "at most 24h"}}},
		"waits for all others":   {database(DriverPostgres, 5, waitingFor(4)), nil},
		"waits for a minority":   {database(DriverPostgres, 5, waitingFor(1)), []mistake{{acks, 1, "must be 2 to 4 with 5 members"}}},
		"waits for too many":     {database(DriverPostgres, 5, waitingFor(5)), []mistake{{acks, 5, "must be 2 to 4"}}},
		"waits for minus one":    {database(DriverPostgres, 3, waitingFor(-1)), []mistake{{acks, -1, "must be 1 to 2"}}},
		"mysql waits for one":    {database(DriverMySQL, 3, waitingFor(1)), nil},
		"mysql waits for two":    {database(DriverMySQL, 3, waitingFor(2)), []mistake{{acks, 2, "must be empty or 1"}}},
		"asynchronous and waits": {database(DriverPostgres, 3, asynchronous, waitingFor(1)), []mistake{{acks, 1, "must be empty"}}},
	} {
		t.Run(name, func(t *testing.T) { expect(t, Validate(c.object), c.want...) })
	}
}

// A switchover fences a majority, and relies on one of these members having each acknowledged write.
func TestEveryValidSynchronousStoreWaitsForAMajority(t *testing.T) {
	for _, driver := range databaseDrivers {
		for n := 1; n <= MaxStoreMembers; n++ {
			for k := int32(-1); k <= MaxStoreMembers; k++ {
				s := database(driver, n, waitingFor(k), func(s *StoreSpec) { s.Replication = ReplicationSynchronous })
				if needed := s.Spec.AcknowledgementsNeeded(); len(Validate(s)) == 0 && (2*(needed+1) <= n || needed >= n) {
					t.Errorf("%s with %d members and acknowledgements %d is valid, but waits for %d", driver, n, k, needed)
				}
			}
		}
	}
	if got := database(DriverPostgres, 3, asynchronous).Spec.AcknowledgementsNeeded(); got != 0 {
		t.Errorf("an asynchronous store waits for %d members", got)
	}
}

func TestAStoreKeepsItsDriverAndAcknowledgementsWhileItMoves(t *testing.T) {
	resting, moving := database(DriverPostgres, 3), database(DriverPostgres, 3)
	moving.Status.Switchover = "evacuate"
	expect(t, ValidateUpdate(database(DriverMySQL, 3), resting))
	expect(t, ValidateUpdate(database(DriverMySQL, 3), moving), mistake{"spec.members[*].driver", DriverMySQL, `switchover "evacuate" moves the store now`})
	expect(t, ValidateUpdate(database(DriverPostgres, 3, waitingFor(2)), moving), mistake{"spec.acknowledgements", 2, `switchover "evacuate"`})
	expect(t, ValidateUpdate(database(DriverPostgres, 3, func(s *StoreSpec) { s.Members[1].Postgres.Keeper = "other:1" }), moving))
}

func TestOnlyTheNewFieldsOfAStoreNeedLevelFour(t *testing.T) {
	if level, field := LevelOf(store("orders", "hz-a", "sh-a")); level != 1 {
		t.Errorf("a store with webhooks needs level %d for %s", level, field)
	}
	late := map[*Store]string{
		edited(func(s *Store) { s.Spec.Acknowledgements = 1 }):                                "spec.acknowledgements",
		edited(func(s *Store) { s.Spec.LossLimit = &metav1.Duration{Duration: time.Second} }): "spec.lossLimit",
		edited(func(s *Store) { drivenBy(&s.Spec.Members[1], DriverPostgres) }):               "a driver other than webhook",
	}
	for _, driver := range databaseDrivers {
		late[database(driver, 3)] = "a driver other than webhook"
	}
	for s, want := range late {
		if level, field := LevelOf(s); level != 4 || !strings.Contains(field, want) {
			t.Errorf("got level %d for %q, want 4 for %q", level, field, want)
		}
	}
}

// A default that fills in a new field would make a released store need level 4.
func TestDefaultsLeaveTheNewFieldsOfAStoreEmpty(t *testing.T) {
	s := store("orders", "hz-a", "sh-a")
	Default(s)
	if level, field := LevelOf(s); level != 1 || s.Spec.LossLimitOrDefault() != DefaultLossLimit {
		t.Errorf("the defaults need level %d for %q, and the loss limit is %s", level, field, s.Spec.LossLimitOrDefault())
	}
}
