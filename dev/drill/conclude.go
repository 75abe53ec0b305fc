package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/internal/presentation/recoveryreport"
)

// conclude stops everything, judges the record, and writes the report. cause says why the steps were not completed.
func (d *Drill) conclude(ctx context.Context, cause error) error {
	ended := record.Now()
	processes := len(d.site.Supervisor().Names())
	d.collectFigures(ctx)
	fmt.Fprintln(d.screen, "stopping")
	d.site.Down()
	history, in := d.recorder.close(ended)
	history.Changes, in.Detections = d.tracker.results()
	history.Clients = d.clientLives(ended, history.Lives)
	readers, err := d.records.Readers()
	if err != nil {
		return err
	}
	for _, r := range readers {
		history.Requests = append(history.Requests, r.InFlight()...)
	}
	if d.hasGuards() {
		history.Sharded = d.shardedServices()
		if history.Units, err = d.unitHistory(history.Requests); err != nil {
			cause = errors.Join(cause, err)
		}
	}
	if d.sale != nil {
		cause = errors.Join(cause, d.sale.readTestWrites(history.Sale.Rehearsal))
	}
	if d.bank != nil {
		history.Bank, in.Load.Transfers = d.bank.history(), transfersPerSecond
	}
	history.Reported = d.reported(history)
	in.History, in.Bounds, in.Strict = history, d.cfg.Bounds, d.cfg.Strict
	in.Verdict = oracle.Judge(history, d.cfg.Bounds)
	in.Version, in.Started, in.Began, in.Ended = d.cfg.Version, d.started, d.began, ended
	in.Machine = thisMachine(processes)
	in.Machine.RoundTrips = d.cfg.Distance.String()
	in.Load.Rate = d.site.Estate().Rate
	if d.hasGuards() {
		in.Load.Writes = d.site.Estate().Writes
	}
	if d.sale != nil {
		in.Load.Peak, in.Plan, in.Rehearsal = peakLoad, d.sale.plan, d.sale.rehearsal
	}
	switch {
	case ctx.Err() != nil || errors.Is(cause, ErrInterrupted):
		in.Interrupted = fmt.Sprintf("stopped in step %q, after %d of its steps had begun", d.recorder.step(), len(in.Steps))
	case cause != nil:
		in.Interrupted = cause.Error()
	}
	for _, p := range d.shownPlaces() {
		in.Centers = append(in.Centers, report.Center{Name: p.Center, Region: p.Region})
	}
	r := report.Build(in)
	if d.cfg.Story == StoryUnits {
		r.Timeline = d.timeline(in)
	}
	if err := d.write(r); err != nil {
		return err
	}
	if !d.cfg.Keep {
		if err := os.RemoveAll(filepath.Join(estateFolder(d.cfg.Data), "state")); err != nil {
			return err
		}
	}
	switch {
	case ctx.Err() != nil || errors.Is(cause, ErrInterrupted):
		return ErrInterrupted
	case cause != nil:
		return fmt.Errorf("%w: %w", ErrFailed, cause)
	case !r.Pass:
		return ErrFailed
	}
	return nil
}

// shownPlaces returns the centers that have a row in the table and in the report.
func (d *Drill) shownPlaces() []dev.Place {
	if d.sale != nil {
		return append(d.fullPlaces(), dev.ElasticPlace())
	}
	return d.fullPlaces()
}

// write writes the report in its three formats, the chart of the story, and the report of each Recovery.
func (d *Drill) write(r report.Report) error {
	if err := r.Text(d.cfg.Out); err != nil {
		return err
	}
	forms := map[string]func(io.Writer) error{"report.txt": r.Text, "report.json": r.JSON, "report.html": r.HTML}
	if r.Figures.Sale != nil {
		forms["sale.svg"] = r.SaleSVG
	}
	if r.Figures.Bank != nil {
		forms["stores.svg"] = r.StoresSVG
	}
	if r.Timeline != nil {
		forms["timeline.svg"] = r.TimelineSVG
	}
	for _, o := range d.recoveries {
		forms["recovery-"+o.Name+".html"] = recoveryreport.New(o, time.Now(), d.cfg.Version).HTML
	}
	for name, write := range forms {
		path := filepath.Join(d.cfg.Data, name)
		file, err := os.Create(path)
		if err != nil {
			return err
		}
		if err := errors.Join(write(file), file.Close()); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	if len(d.recoveries) > 0 {
		fmt.Fprintf(d.cfg.Out, "\n  reports of the Recoveries: %s", filepath.Join(d.cfg.Data, "recovery-*.html"))
	}
	_, err := fmt.Fprintf(
		d.cfg.Out,
		"\n  report: %s (and .json, .txt), logs: %s\n",
		filepath.Join(d.cfg.Data, "report.html"),
		filepath.Join(estateFolder(d.cfg.Data), "logs"),
	)
	return err
}
