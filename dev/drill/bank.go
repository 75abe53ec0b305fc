package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

const (
	// bankWaits limits each wait of the story. On an idle machine the longest takes about 10 s.
	bankWaits = 2 * time.Minute
	// bankLooks is the time between two looks at a condition.
	bankLooks = 100 * time.Millisecond
	// bankStopsIn is how long a process may take to stop. A keeper first shuts its database down.
	bankStopsIn = 15 * time.Second
)

// bank runs a story with real databases. Only the goroutine of the steps uses it, except for transfers.
type bank struct {
	*Drill
	stores  []dev.BankStore
	dialect dialect
	// primary is the center of all primaries. The stores always move together.
	primary   string
	moves     []oracle.StoreMove
	faults    []oracle.StoreFault
	copies    []oracle.Copy
	restored  []oracle.Copy
	transfers transfers

	// stopClients ends the clients, and clients waits for them.
	stopClients context.CancelFunc
	clients     sync.WaitGroup
}

// bank returns the estate's configuration for a story with real databases, or nil. The error says which programs are missing.
func (c Config) bank() (*dev.BankConfig, error) {
	driver, known := map[string]string{StoryPostgres: v1alpha1.DriverPostgres, StoryMariaDB: v1alpha1.DriverMySQL, StoryMySQL: v1alpha1.DriverMySQL}[c.Story]
	if !known {
		return nil, nil
	}
	if err := system.NeedLinux("the keeper"); err != nil {
		return nil, process.Usagef("story %s: %w", c.Story, err)
	}
	bank := &dev.BankConfig{Driver: driver, Asynchronous: c.Plant == PlantAsynchronous, NoPermits: c.Plant == PlantAlive, Keep: c.Keep}
	bank.MySQL, bank.Archive = c.Story == StoryMySQL, c.Story == StoryPostgres && c.Plant == "" && !c.Failover
	bank.Failover = c.Failover
	return bank, bank.Validate()
}

// newBank requires the drill's site.
func newBank(d *Drill) *bank {
	b := &bank{Drill: d, stores: d.site.Bank(), dialect: postgresDialect(), primary: d.fullPlaces()[0].Center, stopClients: func() {}}
	switch d.cfg.Story {
	case StoryMariaDB:
		b.dialect = mariadbDialect()
	case StoryMySQL:
		b.dialect = mysqlDialect()
	}
	return b
}

// story returns the steps. The primaries move back and forth between the first two regions, so each failure hits a member that has been
// promoted or has rejoined. The last region has the applications, and never fails.
func (b *bank) story() []step {
	if b.cfg.Failover {
		return b.failoverStory()
	}

	steps := []step{
		{"steady", "keepers open the primaries, and transfers begin", b.begin},
		{"evacuate", "planned: a Switchover moves both primaries out of their region", b.evacuate},
		{"back", "planned: both primaries return to the baseline", b.back},
		{"disaster", "the primaries' region loses its network, then SIGKILL of its processes and databases; a Disaster switchover", b.killRegion},
		{"restart", "the old primaries start while their clients still try; then the network is back, and they rejoin", b.restartRegion},
		{"cut", "the network of the primaries' region is cut while everything there runs; a Disaster switchover", b.cutRegion},
		{"heal", "the cut heals, and the old primaries rejoin", b.healRegion},
	}
	if b.cfg.Plant == "" { // a planted fault has shown by now, and these steps need permits
		steps = append(steps, []step{
			{"outage", "the primaries' region is cut off and nobody moves them: the status must say so", b.storeOutage},
			{"leader", "SIGKILL of the Raft leader in the middle of planned switchovers", b.killLeaders},
			{"agent", "SIGKILL of the primaries' agent and relay, which they outlive; then a cut, until their permits have ended", b.killAgent},
			{"servers", "SIGKILL of all servers; the promises of the other members keep the primaries open", b.killServers},
			{"promises", "the primaries lose the servers, but not their standbys; a Disaster switchover", b.replacePromised},
			{"reload", "SIGKILL of the primaries' keepers, and then a reload; the databases go on", b.replaceKeepers},
			{"keeper", "SIGSTOP of the primaries' keepers and fuses; a Disaster switchover; then they continue", b.stopKeepers},
			{"replicas", "an administrator writes at replicas; they become primaries only after that is undone", b.writeAtReplicas},
		}...)
	}
	compare := step{"compare", "transfers end, and the data of all members is read", b.compare}
	if !b.bankConfig.Archive {
		return untilFailure(append(steps, compare))
	}
	return untilFailure(append(steps,
		step{"archiver", "planned: the primaries move while their WAL archivers are behind", b.slowArchiver}, compare,
		step{"restore", "each store is restored from its first base backup and its WAL archive", b.restoreArchives}))
}

// await waits until check returns nil. Otherwise the error contains its last result.
func (b *bank) await(ctx context.Context, what string, check func() error) error {
	var last error
	found, err := waitUntil(ctx, bankWaits, bankLooks, func() bool { last = check(); return last == nil })
	if err == nil && !found {
		return fmt.Errorf("waited %s for %s: %w", bankWaits, what, last)
	}
	return err
}

// begin creates the tables, and starts the clients.
func (b *bank) begin(ctx context.Context) error {
	if b.cfg.Failover {
		if err := b.arm(ctx); err != nil {
			return err
		}
	}

	for _, s := range b.stores {
		if err := b.await(ctx, "the tables of "+s.Name, func() error { return b.createTables(ctx, s.Member(b.primary)) }); err != nil {
			return err
		}
	}
	if err := b.startClients(ctx); err != nil {
		return err
	}
	return b.awaitWhole(ctx)
}

// awaitWrites waits until applications get acknowledgements from each primary.
func (b *bank) awaitWrites(ctx context.Context) (last map[string]int64, err error) {
	from, last := record.Now(), map[string]int64{}
	return last, b.await(ctx, "transfers", func() error {
		for _, s := range b.stores {
			done := slices.DeleteFunc(b.transfers.acknowledged(s.Name, b.primary, from), func(t oracle.Transfer) bool { return t.Stubborn })
			if len(done) < applications {
				return fmt.Errorf("%s in %s acknowledges none; an application's last error: %s", s.Name, b.primary, b.transfers.lastError(s.Name))
			}
			last[s.Name] = done[0].ID
		}
		return nil
	})
}

// awaitCopied waits until the primaries have taken new transfers, and all members have them.
func (b *bank) awaitCopied(ctx context.Context) error {
	last, err := b.awaitWrites(ctx)
	if err != nil {
		return err
	}
	for _, s := range b.stores {
		for _, m := range s.Members {
			if err := b.await(ctx, s.Name+" in "+m.Center+" to follow", func() error { return b.has(ctx, m, last[s.Name]) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitWhole waits until the primaries take writes, all other members copy them, and no check is red.
func (b *bank) awaitWhole(ctx context.Context) error {
	begun := record.Now()
	for range 2 { // a member may get the first transfers with a new copy of the database, before it follows
		if err := b.awaitCopied(ctx); err != nil {
			return err
		}
	}
	followed := record.Now()
	if err := b.await(ctx, "the precheck", func() error { return b.precheck(ctx) }); err != nil {
		return err
	}
	b.recorder.expect("all members follow, and no check is red", true,
		fmt.Sprintf("after %s and %s", short(followed.Sub(begun)), short(record.Now().Sub(begun))))
	if b.cfg.Short {
		return nil
	}
	return pause(ctx, 2*quietFor)
}

// restartAll starts the processes that a step has ended, and waits until the stores are whole.
func (b *bank) restartAll(ctx context.Context) error {
	if err := b.restore(ctx); err != nil {
		return err
	}
	return b.awaitWhole(ctx)
}

// precheck returns an error for each red check, for each member in a wrong state, and while the last pause is not measured.
func (b *bank) precheck(ctx context.Context) error {
	var errs []error
	for _, s := range b.stores {
		state, err := b.client.StoreState(ctx, s.Name)
		if err != nil {
			return err
		}
		b.noteParts(state.Moves)
		// A keeper stops its search for the pause when the next order arrives.
		if len(state.Moves) > 0 && state.Moves[0].WithoutWrites == nil && state.Moves[0].From != state.Moves[0].To {
			errs = append(errs, fmt.Errorf("%s has not reported its pause in %s", s.Name, state.Moves[0].Switchover))
		}
		for _, c := range state.Checks {
			if c.Light == answers.Red || c.Name == failoverCheck && c.Light != answers.Green {
				errs = append(errs, fmt.Errorf("the check %s of %s %s is %s: %s", c.Name, s.Name, c.Member, c.Light, c.Finding))
			}
		}
		for _, m := range state.Members {
			want := answers.MemberClosed
			if m.Center == b.primary {
				want = answers.MemberOpen
			}
			if m.State != want {
				errs = append(errs, fmt.Errorf("%s in %s is %s, but should be %s", s.Name, m.Center, m.State, want))
			}
		}
	}
	return errors.Join(errs...)
}

// compare ends the transfers, reads all members, and collects what Pentad has measured. The oracle judges the data, so a difference is no
// error here.
func (b *bank) compare(ctx context.Context) error {
	b.endClients()
	var failed error
	_, err := waitUntil(ctx, convergesIn, bankLooks, func() bool {
		b.copies, failed = nil, nil
		equal := true
		for _, s := range b.stores {
			first := len(b.copies)
			for _, m := range s.Members {
				c, err := b.readCopy(ctx, s.Name, m.Center, m.DSN)
				if failed = errors.Join(failed, err); err == nil {
					b.copies = append(b.copies, c)
					equal = equal && c.Equal(b.copies[first])
				}
			}
		}
		return failed == nil && equal
	})
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	return b.awaitMeasurements(ctx)
}

func (b *bank) endClients() {
	b.stopClients()
	b.clients.Wait()
}

// history returns the records of the story. The clients must have ended.
func (b *bank) history() *oracle.BankHistory {
	h := &oracle.BankHistory{Transfers: b.transfers.all, Moves: b.moves, Copies: b.copies, Restored: b.restored}
	h.Failover, h.Faults = b.cfg.Failover, b.faults
	for _, s := range b.stores {
		store := oracle.BankStore{
			Name: s.Name, Primary: s.Members[0].Center, Synchronous: s.Synchronous, RollsBack: s.Synchronous && b.cfg.Story == StoryMariaDB,
			Archived: s.Archive != "",
		}
		for _, m := range s.Members {
			store.Members = append(store.Members, m.Center)
		}
		h.Stores = append(h.Stores, store)
	}
	return h
}
