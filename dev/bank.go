package dev

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/system"
	postgreslocal "pentad.dev/pentad/unitization/fence/postgres/local"
)

// BankEstate can be given instead of a file. It names the built-in estate for real databases, which needs Config.Bank.
const BankEstate = "bank"

// bankEstate has no workloads, because the drill itself is the databases' client.
func bankEstate() *Estate {
	estate := &Estate{TrustDomain: "pentad.test", Relays: 1}
	for _, place := range [][2]string{{"hangzhou", "hz-a"}, {"shanghai", "sh-a"}, {"shenzhen", "sz-a"}} {
		estate.Regions = append(estate.Regions, Region{Name: place[0], Centers: []Center{{Name: place[1], Role: v1alpha1.CenterFull}}})
	}
	return estate
}

func fiveCenterBankEstate() *Estate {
	estate := bankEstate()
	for i, name := range []string{"hz-b", "sh-b"} {
		estate.Regions[i].Centers = append(estate.Regions[i].Centers, Center{Name: name, Role: v1alpha1.CenterFull})
	}
	return estate
}

// elasticBankEstate has a sixth center in a region of its own, and a service for shifts.
func elasticBankEstate() *Estate {
	estate := fiveCenterBankEstate()
	estate.Regions = append(estate.Regions, Region{Name: "chengdu", Centers: []Center{{Name: "cd-a", Role: v1alpha1.CenterFull}}})
	estate.Services, estate.Rate = []Service{{Name: SaleService, Instances: 1}}, 1
	return estate
}

// BankConfig adds two stores with real databases to BankEstate. One is synchronous, and the other asynchronous. Each has a member with a
// keeper in every center, and its primary in the first one.
type BankConfig struct {
	// Driver is v1alpha1.DriverPostgres or v1alpha1.DriverMySQL.
	Driver string
	// MySQL chooses Oracle's MySQL instead of MariaDB, for v1alpha1.DriverMySQL.
	MySQL bool
	// Archive gives the PostgreSQL members of each store a shared WAL archive.
	Archive bool
	// KeeperBinary is the executable of the keepers. If it is empty, they run Config.Binary.
	KeeperBinary string
	// Keep keeps the databases after Close.
	Keep bool
	// Asynchronous plants a fault: the store that should be synchronous is asynchronous too.
	Asynchronous bool
	// NoPermits declares the stores without permits.
	NoPermits bool
	// Pair replaces both stores by one synchronous store, "pair", with members in the first two centers. No Unitization uses it. With
	// NoPermits, the agents then have no listen.grpc.
	Pair bool
	// FiveCenters adds hz-b and sh-b, which have no members. It replaces both stores by the synchronous stores "first" and "second", whose
	// primaries are in the first and the second region. No Unitization uses them.
	FiveCenters bool
	// Elastic adds hz-b, sh-b and cd-a, and runs SaleService. Only the synchronous store exists, and no Unitization uses it. Its last member
	// is an elastic one in cd-a. It needs PostgreSQL.
	Elastic bool
	// Failover replaces the asynchronous store by "pair". Both stores may fail over between the first two centers, once they are armed.
	// No Unitization uses them.
	Failover bool
}

// Validate returns an error that says what to install, if the database's programs are missing.
func (c *BankConfig) Validate() error {
	_, err := c.findDatabase()
	return err
}

// BankStore is a store with a real database.
type BankStore struct {
	Name string
	// Synchronous says that the store must lose no acknowledged write.
	Synchronous bool
	// Members has the first primary first.
	Members []BankMember
	// Archive is the directory of the WAL archive. It requires BankConfig.Archive.
	Archive string
	// backup is the directory of a base backup for that archive, and server the program that can restore it.
	backup, server string
	// dsn returns what the application's account needs to connect to an address.
	dsn func(address string) string
	// password is that account's password in PostgreSQL. forwarder is the address of the sidecar's forwarder for MariaDB and MySQL.
	password, forwarder string
}

// BankMember is a database server with its keeper.
type BankMember struct {
	Place
	// Keeper is the name of the keeper's process.
	Keeper string
	// DSN connects the application's account directly to the server, and no cut stalls that connection. Port is the server's own port.
	DSN, Port string
	// AdminDSN connects the administrator to the application's database, also at a member that refuses applications.
	AdminDSN string
	// DataDir is the server's data directory, and KeeperDir the keeper's.
	DataDir, KeeperDir string
	// address is the server's own address. The Store has the address link instead, so that cuts stall replication.
	address, link, keeperAddress string
}

// Member returns the member in a center, which must exist.
func (s BankStore) Member(center string) BankMember {
	return s.Members[slices.IndexFunc(s.Members, func(m BankMember) bool { return m.Center == center })]
}

// IsPair reports whether the store has two members.
func (s BankStore) IsPair() bool { return len(s.Members) == 2 }

// bank is the state that a Site keeps for real databases.
type bank struct {
	*BankConfig
	stores []BankStore
	// folder contains the databases and the files of their keepers.
	folder string
	// user runs the databases and their keepers. It is nil unless this process runs as root.
	user     *system.User
	declared bool
}

// members returns the members of all stores. b may be nil.
func (b *bank) members() (all []BankMember) {
	if b != nil {
		for _, s := range b.stores {
			all = append(all, s.Members...)
		}
	}
	return all
}

// Bank returns the stores with real databases. It requires Config.Bank.
func (s *Site) Bank() []BankStore { return s.bank.stores }

// SignalDatabase sends a signal to all processes of a member's database, but not to its keeper. It returns their number.
func (s *Site) SignalDatabase(m BankMember, signal syscall.Signal) (n int) {
	keeper, _ := s.supervisor.Status(m.Keeper)
	data, err := filepath.EvalSymlinks(m.DataDir)
	if err != nil || keeper.State != StateRunning {
		return 0
	}

	for _, pid := range descendants(keeper.PID) {
		// Each of the databases works in its data directory.
		if dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)); dir == data && system.Kill(pid, signal) == nil {
			n++
		}
	}
	return n
}

// ApplicationDSN returns what an application needs to find the primary of a store. For PostgreSQL, that is the output of `pentad store dsn`
// with the application's account. Otherwise it leads to the forwarder of a sidecar in the last center.
func (s *Site) ApplicationDSN(ctx context.Context, store BankStore) (string, error) {
	if store.forwarder != "" {
		return store.dsn(store.forwarder), nil
	}
	var problems strings.Builder
	cmd := exec.CommandContext(ctx, s.cfg.Binary, "store", "dsn", store.Name, "--kubeconfig", s.Kubeconfig(),
		"--database", postgreslocal.AppDatabase, "--user", postgreslocal.AppUser)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("pentad store dsn %s: %w: %s", store.Name, err, strings.TrimSpace(problems.String()))
	}
	return strings.TrimSpace(string(out)) + "&sslmode=disable&password=" + store.password, nil
}

// object returns the API object of a store.
func (b *bank) object(s BankStore) *v1alpha1.Store {
	object := &v1alpha1.Store{
		ObjectMeta: metav1.ObjectMeta{Name: s.Name},
		Spec:       v1alpha1.StoreSpec{Primary: s.Members[0].Center, Replication: v1alpha1.ReplicationAsynchronous, HoldsPermit: !b.NoPermits},
	}
	if s.Synchronous && !b.Asynchronous {
		object.Spec.Replication = v1alpha1.ReplicationSynchronous
	}
	for _, m := range s.Members {
		member := v1alpha1.StoreMember{Center: m.Center, Cluster: m.Cluster()}
		driver := &v1alpha1.DatabaseDriver{Address: m.link, Keeper: m.keeperAddress}
		if b.Driver == v1alpha1.DriverPostgres {
			member.Postgres = driver
		} else {
			member.MySQL = driver
		}
		object.Spec.Members = append(object.Spec.Members, member)
	}
	if b.Failover {
		object.Spec.Failover = &v1alpha1.StoreFailover{To: []string{s.Members[0].Center, s.Members[1].Center}, WithoutStandby: s.IsPair()}
	}
	if spec, last := &object.Spec, len(s.Members)-1; b.Elastic {
		spec.Members, spec.ElasticMember = spec.Members[:last], &spec.Members[last]
	}
	return object
}

// unitization returns a Unitization with one unit for each store, because a switchover moves units. No unit has a cell in the last center, so
// the primaries move only between the other two.
func (b *bank) unitization() *v1alpha1.Unitization {
	u := Unitization{Name: "customers", Shards: len(b.stores), Header: "x-customer-id"}
	for i, s := range b.stores {
		u.Units = append(u.Units, Unit{
			Name: fmt.Sprintf("rz%02d", i+1), Type: v1alpha1.UnitSharded, Shards: []v1alpha1.ShardRange{{From: int32(i), To: int32(i)}},
			Cells: []string{s.Members[0].Center}, Standby: []string{s.Members[1].Center}, Store: s.Name,
		})
	}
	object := u.object()
	object.Spec.Guard = b.NoPermits // the API requires a guard, or stores with permits
	return object
}

func (s *Site) declareBank(ctx context.Context) error {
	c, err := s.Client(declareWithin)
	if err != nil {
		return err
	}
	defer c.Close()
	options := metav1.ApplyOptions{FieldManager: fieldManager, Force: true}
	for _, store := range s.bank.stores {
		if err := atLevel(ctx, func() error {
			_, err := c.Stores().Apply(ctx, s.bank.object(store), options)
			return err
		}); err != nil {
			return err
		}
	}
	if !s.bank.Pair && !s.bank.FiveCenters && !s.bank.Elastic && !s.bank.Failover {
		_, err = c.Unitizations().Apply(ctx, s.bank.unitization(), options)
	}
	return err
}
