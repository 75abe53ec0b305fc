package drill

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/guard"
)

// expectBrowsed expects an acknowledged write since from for each of the shop's shards, by browsers that begin at each gateway. That
// includes a dead gateway, but not one behind a cut, which has outdated routes.
func (d *Drill) expectBrowsed(ctx context.Context, from record.Time) error {
	if d.browsers == nil {
		return nil
	}
	var missing []string
	met, err := waitUntil(ctx, writtenIn, visitEvery, func() bool {
		missing = nil
		visits := d.browsers.since(from)
		for _, g := range d.site.Shop().Gateways {
			for shard := range dev.ShopShards {
				written := func(v oracle.Visit) bool { return v.Acknowledged && v.First == g.Name && v.Shard == shard }
				if cutOff := d.staysDown && g.Region == d.victim(); !cutOff && !slices.ContainsFunc(visits, written) {
					missing = append(missing, fmt.Sprintf("shard %d from %s", shard, g.Name))
				}
			}
		}
		return missing == nil
	})
	if err != nil {
		return err
	}
	detail := ""
	if !met {
		detail = fmt.Sprintf("none for %q", missing)
	}
	d.recorder.expect("every shard of the service in Python takes writes through gateways", met, detail)
	return nil
}

// failGuards moves a unit of the shop three times, each time while slow handlers of its old cell write for callers that have left. The
// second time the guard of the old cell hangs, and the third time it is dead.
func (d *Drill) failGuards(ctx context.Context) error {
	shop, supervisor := d.site.Shop(), d.site.Supervisor()
	if err := d.moveSlowWriters(ctx, "caller-leaves", shop.Home, shop.Standby, func() {}); err != nil {
		return err
	}

	resume := func() { supervisor.Signal(shop.Standby.Sidecar, system.SIGCONT) }
	defer resume()
	err := d.moveSlowWriters(ctx, "guard-hangs", shop.Standby, shop.Home, func() {
		supervisor.Signal(shop.Standby.Sidecar, system.SIGSTOP)
		d.recorder.mark(report.MarkKill, shop.Standby.Center, shop.Standby.Sidecar+" paused")
	})
	if err = errors.Join(err, d.expectOnlyReads(ctx, shop.Standby, "hangs")); err != nil {
		return err
	}
	resume()
	d.recorder.mark(report.MarkStart, shop.Standby.Center, shop.Standby.Sidecar+" resumed")
	if err := d.expectRefused(ctx, shop.Standby, "the guard that hung refuses writes for the shards that have left", guard.WrongCell); err != nil {
		return err
	}

	err = d.moveSlowWriters(ctx, "guard-dies", shop.Home, shop.Standby, func() { supervisor.Kill(shop.Home.Sidecar) })
	if err = errors.Join(err, d.expectOnlyReads(ctx, shop.Home, "is dead"), d.restore(ctx)); err != nil {
		return err
	}
	if err := d.switchOver(ctx, "guards-back", v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, ReturnToBaseline: true}); err != nil {
		return err
	}
	return d.expectBrowsed(ctx, record.Now())
}

// moveSlowWriters moves a unit between two cells. Browsers call slow handlers and leave them, from before the fault until the new cell has
// written. So a handler of the old cell is admitted at the last moment, and the journal shows if it overlaps with the new cell.
func (d *Drill) moveSlowWriters(ctx context.Context, name string, from, to dev.ShopCell, fault func()) error {
	begun := record.Now()
	defer d.browsers.abandon(ctx, name)()
	if err := d.expectOutlived(ctx, from, begun); err != nil {
		return err
	}
	err := d.switchOverAfter(ctx, name, v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, Moves: []v1alpha1.Move{
		{Unitization: dev.ShopUnitization, Unit: from.Unit, ToCenters: []string{to.Center}},
	}}, fault)
	if err != nil {
		return err
	}
	return d.expectOutlived(ctx, to, begun)
}

// expectOutlived expects that a handler of a cell writes after its caller has left. The caller must have begun at from or later.
func (d *Drill) expectOutlived(ctx context.Context, cell dev.ShopCell, from record.Time) error {
	var failed error
	met, err := waitUntil(ctx, writtenIn, repeatAfter, func() bool {
		left := map[string]record.Time{}
		for _, v := range d.browsers.since(from) {
			left[v.ID] = v.End
		}
		var journal []oracle.JournalEntry
		journal, failed = readJournal(d.site.Shop().Journal)
		return slices.ContainsFunc(journal, func(e oracle.JournalEntry) bool {
			return e.Again && e.Cell == cell.Name && left[e.ID] != 0 && left[e.ID] < e.At
		})
	})
	if err = errors.Join(err, failed); err == nil {
		d.recorder.expect("a handler of cell "+cell.Name+" writes after its caller has left", met, "")
	}
	return err
}

// expectOnlyReads expects that a cell whose guard does not answer refuses writes, and answers reads.
func (d *Drill) expectOnlyReads(ctx context.Context, cell dev.ShopCell, while string) error {
	return errors.Join(
		d.expectRefused(ctx, cell, "Envoy refuses writes while its guard "+while, guard.NoPermit),
		d.expectAnswer(ctx, "reads go on while the guard "+while, http.MethodGet, "http://"+cell.Address+dev.ShopRead,
			func(a answer) bool { return a.status == http.StatusOK }),
	)
}

// expectRefused sends writes for shard 0 directly to a cell, like a gateway with outdated routes, and expects a refusal. If the cell takes
// one, the oracle finds it in the journal.
func (d *Drill) expectRefused(ctx context.Context, cell dev.ShopCell, what string, reason guard.Reason) error {
	return d.expectAnswer(ctx, what, http.MethodPost, "http://"+cell.Address+dev.ShopWrite+"?id=stale",
		func(a answer) bool { return a.refusal == reason })
}

// expectAnswer repeats a request until it gets a wanted answer. A guard that has just started or resumed has no permit yet.
func (d *Drill) expectAnswer(ctx context.Context, what, method, url string, wanted func(answer) bool) error {
	var last answer
	met, err := waitUntil(ctx, staleIn, repeatAfter, func() bool {
		attempt, cancel := context.WithTimeout(ctx, staleIn)
		defer cancel()
		last = d.browsers.send(attempt, method, url, map[string]string{guard.HeaderShard: "0"})
		return wanted(last)
	})
	if err == nil {
		d.recorder.expect(what, met, last.String())
	}
	return err
}

// readShop adds the records of browsers and handlers, after all of them have stopped.
func (d *Drill) readShop(u *oracle.UnitHistory) (err error) {
	shop := d.site.Shop()
	if shop == nil {
		return nil
	}
	u.Shop = &oracle.ShopHistory{Unitization: dev.ShopUnitization, Visits: d.browsers.since(0)}
	for shard := range dev.ShopShards {
		u.Shop.Baseline = append(u.Shop.Baseline, shop.Baseline(shard).Name)
	}
	u.Shop.Journal, err = readJournal(shop.Journal)
	return err
}

// readJournal reads the complete lines of the shop's journal, which does not exist before the first write.
func readJournal(path string) (journal []oracle.JournalEntry, err error) {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		var e oracle.JournalEntry
		if err := json.Unmarshal(line, &e); err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", path, len(journal)+1, err)
		}
		journal = append(journal, e)
	}
	return journal, nil
}
