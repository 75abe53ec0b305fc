package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
	"pentad.dev/pentad/unitization/keeper"
)

const (
	// databaseListener is the name under which the port of a database is stored.
	databaseListener = "database"
	// pairName is the name of the store with two members.
	pairName = "pair"
	// createdWithin limits the creation of the databases. It takes a few seconds.
	createdWithin = 3 * time.Minute
)

// layBank creates the databases, and configures their keepers.
//
// Their files are in a temporary folder. Under root they belong to the database's user, who may be unable to reach the data folder or the
// executable. The path of the data folder may also be too long for a Unix socket.
func (s *Site) layBank() error {
	if s.cfg.Estate != BankEstate {
		return process.Usagef("estate: %q: real databases need the built-in estate %s", s.cfg.Estate, BankEstate)
	}
	kind, err := s.cfg.Bank.findDatabase()
	if err != nil {
		return err
	}
	s.bank = &bank{BankConfig: s.cfg.Bank, stores: []BankStore{{Name: "sync", Synchronous: true}, {Name: "async"}}}
	if s.bank.Pair {
		s.bank.stores = []BankStore{{Name: pairName, Synchronous: true}}
	} else if s.bank.Failover {
		s.bank.stores[1] = BankStore{Name: pairName, Synchronous: true}
	} else if s.bank.FiveCenters {
		s.bank.stores = []BankStore{{Name: "first", Synchronous: true}, {Name: "second", Synchronous: true}}
	}
	if s.bank.Elastic {
		s.bank.stores = s.bank.stores[:1]
	}
	if s.bank.folder, err = os.MkdirTemp("", "pentad-bank-"); err != nil {
		return err
	}
	keepers := Spec{Role: RoleKeeper, Binary: s.bank.KeeperBinary, dir: "/", Env: []string{cut.Env + "=" + s.bank.cutFile()}}
	if os.Geteuid() == 0 {
		keepers.Binary = filepath.Join(s.bank.folder, "pentad")
		if keepers.user, err = credential(kind.user); err != nil {
			return err
		}
		s.bank.user = keepers.user
		if err := errors.Join(os.Chmod(s.bank.folder, 0o755), copyProgram(cmp.Or(s.bank.KeeperBinary, s.cfg.Binary), keepers.Binary)); err != nil {
			return err
		}
	}
	if s.bank.Keep {
		if err := os.Symlink(s.bank.folder, s.path("databases")); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), createdWithin)
	defer cancel()
	servers := make([][]databaseServer, len(s.bank.stores))
	var creating errgroup.Group
	for i := range s.bank.stores {
		store := &s.bank.stores[i]
		creating.Go(func() (err error) {
			if err = s.placeMembers(i, store); err == nil {
				servers[i], err = kind.create(ctx, s.bank, store)
			}
			return err
		})
	}
	if err := creating.Wait(); err != nil {
		return fmt.Errorf("create the databases: %w", err)
	}
	for i, store := range s.bank.stores {
		for j := range store.Members {
			m := &store.Members[j]
			m.DSN, m.KeeperDir = store.dsn(m.address), filepath.Join(servers[i][j].folder, "keeper")
			if err := s.layKeeper(keepers, store.Name, *m, servers[i][j]); err != nil {
				return err
			}
		}
	}
	if s.bank.Driver == v1alpha1.DriverMySQL {
		return s.layForwarders()
	}
	return nil
}

// placeMembers gives the n-th store a member in each region.
func (s *Site) placeMembers(n int, store *BankStore) error {
	places := bankEstate().Places()
	if store.Name == pairName {
		places = places[:2]
	} else if s.bank.FiveCenters {
		places = slices.Concat(places[n:], places[:n])
	}
	if all := s.estate.Places(); s.bank.Elastic {
		places = append(places, all[len(all)-1])
	}
	for _, place := range places {
		name := fmt.Sprintf("keeper-%s-%s", store.Name, place.Center)
		at, _, err := s.listen(name, grpcListener, databaseListener, linkListener)
		if err != nil {
			return err
		}
		m := BankMember{Place: place, Keeper: name, address: at[databaseListener], link: at[linkListener], keeperAddress: at[grpcListener]}
		if _, m.Port, err = net.SplitHostPort(m.address); err != nil {
			return err
		}
		store.Members = append(store.Members, m)
	}
	return nil
}

// layKeeper configures the keeper of a member. spec has the fields that all keepers share.
func (s *Site) layKeeper(spec Spec, store string, m BankMember, server databaseServer) error {
	at, listeners, err := s.listen(m.Keeper, grpcListener, adminListener)
	if err != nil {
		return err
	}
	file := func(name string) string { return filepath.Join(server.folder, name) }
	config := &keeper.Config{
		Store: store, Center: m.Center, DataDir: m.KeeperDir, Listen: keeper.Listen{GRPC: at[grpcListener], Admin: at[adminListener]},
		Certificates: identity.Files{Cert: file("tls.crt"), Key: file("tls.key"), CA: file("ca.crt")},
		Agent:        keeper.Agent{Cluster: m.Cluster(), Permits: []string{s.centers[m.Center].agent}}, Relays: s.Relays(m.Center),
		Drivers: server.drivers,
	}
	if s.centers[m.Center].agent == "" {
		config.Agent.Permits, config.Relays = nil, nil
	}
	text, err := yaml.Marshal(config)
	if err != nil {
		return err
	}
	if err := errors.Join(
		s.certs.authorities.Issue(s.certs.request(identity.RoleWorkload, "store/"+store+"."+m.Center), config.Certificates),
		os.WriteFile(file("keeper.yaml"), text, 0o644), handOver(filepath.Dir(server.folder), spec.user),
	); err != nil {
		return err
	}
	spec.Name, spec.Place, spec.Listeners = m.Keeper, m.Place.Place, listeners
	spec.Args = append([]string{"store", "run", "--config", file("keeper.yaml"), "--"}, server.command...)
	return s.supervisor.Add(spec)
}

// layForwarders configures a sidecar in the last center, with an address that leads to the primary of each store.
func (s *Site) layForwarders() error {
	places := s.estate.Places()
	place := places[len(places)-1]
	name, names := "sidecar-"+place.Center, []string{adminListener}
	for _, store := range s.bank.stores {
		names = append(names, "store-"+store.Name)
	}
	at, listeners, err := s.listen(name, names...)
	if err != nil {
		return err
	}
	var stores []map[string]string
	for i := range s.bank.stores {
		store := &s.bank.stores[i]
		store.forwarder = at["store-"+store.Name]
		stores = append(stores, map[string]string{"name": store.Name, "listen": store.forwarder})
	}
	certs, err := s.certs.issue(name, identity.RoleWorkload, "bank")
	if err != nil {
		return err
	}
	socket, err := s.sidecarSocket(s.path("state"))
	if err != nil {
		return err
	}
	return s.add(Spec{Name: name, Role: RoleSidecar, Place: place.Place, Listeners: listeners, dir: s.path("state")}, sidecarConfig{
		"relays": s.Relays(place.Center), "dataDir": s.path("state", name), "certificates": certs,
		"listen": map[string]string{"socket": socket, "admin": at[adminListener]}, "stores": stores,
	})
}

// cutFile is the keepers' copy of the file of cuts.
func (b *bank) cutFile() string { return filepath.Join(b.folder, "cut.json") }

// close removes the databases, unless they are to be kept. b may be nil.
func (b *bank) close() {
	if b != nil && !b.Keep {
		_ = os.RemoveAll(b.folder)
	}
}

func credential(name string) (*system.User, error) {
	found, err := user.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("a database must not run as root: %w: install its Debian package, or run as another user", err)
	}
	uid, errUID := strconv.ParseUint(found.Uid, 10, 32)
	gid, errGID := strconv.ParseUint(found.Gid, 10, 32)
	return &system.User{UID: int(uid), GID: int(gid)}, errors.Join(errUID, errGID)
}

// handOver gives a folder with its content to a user. It does nothing if owner is nil.
func handOver(folder string, owner *system.User) error {
	if owner == nil {
		return nil
	}
	return filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, owner.UID, owner.GID)
	})
}

// copyProgram makes a copy of an executable that every user may run. A hard link saves time and memory, if it is possible.
func copyProgram(from, to string) error {
	from, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	if info, err := os.Stat(from); err == nil && info.Mode()&0o005 == 0o005 && os.Link(from, to) == nil {
		return nil
	}
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Chmod(0o755), target.Close())
}
