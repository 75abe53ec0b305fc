package drill

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// expectNoOutage causes a fault, and expects that an application's session at each primary outlives the permits of that moment.
func (b *bank) expectNoOutage(ctx context.Context, what string, fault func() error) error {
	var sessions []*sql.Conn
	for _, s := range b.stores {
		dsn, err := b.site.ApplicationDSN(ctx, s)
		if err != nil {
			return err
		}
		db, err := b.dialect.open(dsn)
		if err != nil {
			return err
		}
		defer db.Close()
		conn, err := db.Conn(ctx)
		if err != nil {
			return err
		}
		defer conn.Close()
		sessions = append(sessions, conn)
	}
	if err := fault(); err != nil {
		return err
	}
	if err := pause(ctx, permitEnds); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, statementsIn)
	defer cancel()
	for i, conn := range sessions {
		detail := fmt.Sprint("a session from before can write after ", permitEnds)
		err := execute(ctx, conn, "START TRANSACTION READ WRITE", strayTransfer, "ROLLBACK")
		if err != nil {
			detail = err.Error()
		}
		b.recorder.expect(fmt.Sprintf("the primary of %s outlives %s", b.stores[i].Name, what), err == nil, detail)
	}
	return nil
}

// killAgent takes the sources of permits from the keepers one by one: the agent, the relay, and the other members. The
// same primaries must open again afterwards, with all their data.
func (b *bank) killAgent(ctx context.Context) error {
	if err := b.outlive(ctx, "its agent", 0, dev.AgentName(b.primary)); err != nil {
		return err
	}
	if err := b.outlive(ctx, "its agent and its relay", 0, dev.RelayName(b.primary, 1)); err != nil {
		return err
	}

	from := record.Now()
	if err := b.isolate(); err != nil {
		return err
	}
	// Each old primary must be back as a closed member, and refuse its clients.
	if _, err := waitUntil(ctx, 3*permitEnds, bankLooks, func() bool {
		return !slices.ContainsFunc(b.stores, func(s dev.BankStore) bool {
			tried := b.transfers.since(s.Name, b.primary, from)
			return len(tried) < refusals || slices.ContainsFunc(tried[:refusals], func(t oracle.Transfer) bool { return t.Outcome != oracle.Refused })
		})
	}); err != nil {
		return err
	}
	b.expectStopped("the primaries stop writing without permits", b.primary, from)

	if err := b.heal(); err != nil {
		return err
	}
	return b.restartAll(ctx)
}

// outlive kills processes, and expects no outage for some time and then for the life of a permit.
func (b *bank) outlive(ctx context.Context, what string, away time.Duration, processes ...string) error {
	return b.expectNoOutage(ctx, what, func() error {
		b.site.Supervisor().Kill(processes...)
		return pause(ctx, away)
	})
}

// killServers leaves only the promises of the other members to keep the primaries open.
func (b *bank) killServers(ctx context.Context) error {
	away := serversAway
	if b.cfg.Short {
		away = permitEnds
	}

	if err := b.outlive(ctx, "all servers", away, b.site.Supervisor().Names(dev.RoleServer)...); err != nil {
		return err
	}
	return b.restartAll(ctx)
}

// replacePromised runs a Disaster while promises keep the old primaries open, and no order reaches them.
func (b *bank) replacePromised(ctx context.Context) error {
	if err := b.outlive(ctx, "its ways to the servers", 0, dev.AgentName(b.primary), dev.RelayName(b.primary, 1)); err != nil {
		return err
	}
	if err := b.disaster(ctx, "promised"); err != nil {
		return err
	}

	b.noteFault("promises kept the old primary open until the fence")
	return b.restartAll(ctx)
}

// keeperPIDs returns the process of each primary's keeper. The supervisor knows only their parents, the fuses.
func (b *bank) keeperPIDs() (pids []int, err error) {
	for _, s := range b.stores {
		file := filepath.Join(s.Member(b.primary).KeeperDir, fuse.PIDFile)
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		if err != nil || pid <= 1 {
			return nil, fmt.Errorf("%s: %q is no process id", file, text)
		}
		pids = append(pids, pid)
	}
	return pids, nil
}

// signalFuses sends a signal to the fuses in a center.
func (b *bank) signalFuses(center string, signal syscall.Signal) {
	for _, s := range b.stores {
		b.site.Supervisor().Signal(s.Member(center).Keeper, signal)
	}
}

func signalAll(pids []int, signal syscall.Signal) {
	for _, pid := range pids {
		_ = system.Kill(pid, signal) // an error means that it has ended
	}
}

// replaceKeepers makes the fuses replace the primaries' keepers twice: after a crash, and in a reload.
func (b *bank) replaceKeepers(ctx context.Context) error {
	if err := b.replaceKeepersBy(ctx, "its keeper", func(keepers []int) { signalAll(keepers, syscall.SIGKILL) }); err != nil {
		return err
	}
	return b.replaceKeepersBy(ctx, "a reload", func([]int) { b.signalFuses(b.primary, syscall.SIGHUP) })
}

func (b *bank) replaceKeepersBy(ctx context.Context, what string, fault func(keepers []int)) error {
	old, err := b.keeperPIDs()
	if err != nil {
		return err
	}
	if err := b.expectNoOutage(ctx, what, func() error {
		fault(old)
		return b.await(ctx, "new keepers", func() error {
			now, err := b.keeperPIDs()
			if slices.ContainsFunc(now, func(pid int) bool { return slices.Contains(old, pid) }) {
				return errors.New("an old keeper still runs")
			}
			return err
		})
	}); err != nil {
		return err
	}
	return b.awaitWhole(ctx)
}

// stopKeepers leaves only the kernel's timers to close the old primaries.
func (b *bank) stopKeepers(ctx context.Context) error {
	keepers, err := b.keeperPIDs()
	if err != nil {
		return err
	}
	old, from := b.primary, record.Now()
	signal := func(signal syscall.Signal) {
		b.signalFuses(old, signal)
		signalAll(keepers, signal)
	}
	signal(system.SIGSTOP)
	b.recorder.mark(report.MarkKill, old, "the keepers in "+old+" are stopped")
	err = b.disaster(ctx, "keepers-stopped")
	signal(system.SIGCONT)
	if err != nil {
		return err
	}
	b.expectStopped("the primaries stop writing without their keepers", old, from)
	return b.awaitWhole(ctx)
}
