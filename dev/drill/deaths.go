package drill

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
)

const (
	// electionIn limits the wait for a new leader and for a write.
	electionIn = 15 * time.Second
	lookEvery  = 10 * time.Millisecond
	// lossFor is how long a region or the quorum is lost.
	lossFor = 10 * time.Second
	// knownIn is when the remaining servers know that the quorum is lost. Before that, they wait for a new leader. A write in that
	// time may have reached a majority or not, and the answer takes long.
	knownIn = 4 * time.Second
)

// killLeader kills the leader's server.
func (d *Drill) killLeader(ctx context.Context) error {
	leader, err := d.waitLeader(ctx, "")
	if err != nil {
		return err
	}
	if err := d.elect(ctx, leader, false, func() record.Time {
		at := record.Now()
		d.site.Supervisor().Kill(leader)
		return at
	}); err != nil {
		return err
	}
	return pause(ctx, holdFor)
}

// waitLeader waits for a leader other than the given one.
func (d *Drill) waitLeader(ctx context.Context, other string) (string, error) {
	var leader string
	found, err := waitUntil(ctx, electionIn, lookEvery, func() bool {
		leader = d.leader(ctx)
		return leader != "" && leader != other
	})
	if err == nil && !found {
		err = fmt.Errorf("there is no leader after %s", electionIn)
	}
	return leader, err
}

// elect kills a leader, alone or with its region, and measures the time until there is a new leader and until a write succeeds.
func (d *Drill) elect(ctx context.Context, leader string, region bool, kill func() record.Time) error {
	d.quickWrites.Store(true)
	defer d.quickWrites.Store(false)
	if err := pause(ctx, d.writePause); err != nil { // after this, every writer writes quickly
		return err
	}
	election := oracle.Election{Step: d.recorder.step(), Old: strings.TrimPrefix(leader, "server-"), Region: region}
	undo := d.plantSlowElection(leader)
	election.Killed = kill()
	defer undo()
	_, err := waitUntil(ctx, electionIn, lookEvery, func() bool {
		if election.Leader == 0 {
			if next := d.leader(ctx); next != "" && next != leader {
				election.Leader, election.New = record.Now(), strings.TrimPrefix(next, "server-")
			}
		}
		election.Written = d.recorder.firstWrite(election.Killed)
		return election.Leader != 0 && election.Written != 0
	})
	d.recorder.election(election)
	d.recorder.expect(
		"a new leader takes writes",
		err != nil || election.Written != 0,
		fmt.Sprintf("%s after %s", election.New, election.Old),
	)
	return err
}

// noQuorum kills a majority of the servers. The servers of the first centers remain.
func (d *Drill) noQuorum(ctx context.Context) error {
	places := d.site.Estate().Places()
	var victims []string
	for _, p := range places[len(places)-(len(places)/2+1):] {
		victims = append(victims, dev.ServerName(p.Center))
	}
	d.site.Supervisor().Kill(victims...)
	d.recorder.note("killed: " + strings.Join(victims, ", "))
	begun := record.Now()

	full := d.fullPlaces()
	before, _ := d.tracker.results()
	// One center has a server, and the other has none any more.
	if err := d.toggle(ctx, []dev.Place{full[len(full)-1], full[0]}, times(8)); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	n, reached := 0, 0
	// The clients' own lists of endpoints are read from files, so they arrive later.
	_, err := waitUntil(ctx, electionIn, readEvery, func() bool {
		after, _ := d.tracker.results()
		n, reached = len(after)-len(before), 0
		for _, c := range after[len(before):] {
			if len(c.Missing) == 0 {
				reached++
			}
		}
		return reached == n
	})
	if err != nil {
		return err
	}
	d.recorder.expect(
		"endpoint changes reach every relay without a quorum",
		n > 0 && reached == n,
		fmt.Sprintf("%d of %d changes", reached, n),
	)
	if err := pause(ctx, knownIn-record.Now().Sub(begun)); err != nil {
		return err
	}
	d.refused(ctx)
	if err := pause(ctx, lossFor-record.Now().Sub(begun)); err != nil {
		return err
	}
	if err := d.restore(ctx); err != nil {
		return err
	}
	return d.expectWrites(ctx)
}

// refused tries to write at a live server, and expects a clear refusal. If the server does not know yet that the quorum is lost, it
// may first answer that the result of the write is unknown.
func (d *Drill) refused(ctx context.Context) {
	const what = "a write is refused with a clear message"
	var took time.Duration
	var status int
	var message string
	var err error
	_, _ = waitUntil(ctx, electionIn, lookEvery, func() bool {
		took, status, message, err = d.rawWrite(ctx, d.site.API()[0])
		return err == nil && status != http.StatusGatewayTimeout
	})
	if err != nil {
		d.recorder.expect(what, false, err.Error())
		return
	}
	clear := status == http.StatusServiceUnavailable && strings.Contains(message, "quorum")
	d.recorder.expect(what, clear, fmt.Sprintf("status %d after %s: %s", status, short(took), message))
}

// expectWrites expects that writes of intent succeed again.
func (d *Drill) expectWrites(ctx context.Context) error {
	from := record.Now()
	found, err := waitUntil(ctx, electionIn, lookEvery, func() bool { return d.recorder.firstWrite(from) != 0 })
	if err != nil {
		return err
	}
	detail := fmt.Sprintf("none within %s", electionIn)
	if found {
		detail = short(d.recorder.firstWrite(from).Sub(from)) + " after everything was ready"
	}
	d.recorder.expect("writes are acknowledged again", found, detail)
	return nil
}

// killRegion kills every process of the first region. Before that, it directs all traffic of one service to the region, so that the
// loss has an effect.
func (d *Drill) killRegion(ctx context.Context) error {
	region := d.site.Estate().Places()[0].Region
	service := d.movedService(1)
	if err := d.movesTo(ctx, service, region); err != nil {
		return err
	}
	victims := d.runningIn(region)
	var killed record.Time
	kill := func() record.Time {
		killed = record.Now()
		d.site.Supervisor().Kill(victims...)
		return killed
	}
	leader := d.leader(ctx)
	if s, ok := d.site.Supervisor().Status(leader); ok && s.Spec.Region == region {
		if err := d.elect(ctx, leader, true, kill); err != nil {
			return err
		}
	} else {
		kill()
	}
	d.recorder.note(fmt.Sprintf("%d processes of %s killed", len(victims), region))
	elsewhere := func(_, server string) bool { return d.regionOf(server) != region }
	settled, err := d.settledSince(ctx, killed, service, elsewhere)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		d.recorder.expect("traffic of "+service+" goes on elsewhere", false, err.Error())
	} else {
		detail := fmt.Sprintf("last answer from %s %s after the kill", region, short(max(0, settled.Sub(killed))))
		d.recorder.expect("traffic of "+service+" goes on elsewhere", true, detail)
	}
	d.expectGoesOn(killed, service)
	if err := d.expectWrites(ctx); err != nil {
		return err
	}
	if err := pause(ctx, lossFor-record.Now().Sub(killed)); err != nil {
		return err
	}
	if err := d.restore(ctx); err != nil {
		return err
	}
	_, err = d.forget(ctx, service)
	return err
}

// expectGoesOn reports how long the surviving clients waited for an answer.
func (d *Drill) expectGoesOn(killed record.Time, service string) {
	worst := time.Duration(0)
	for _, client := range d.liveClients() {
		first := record.Time(0)
		for _, r := range d.recorder.since(killed, record.Now()) {
			if r.Client == client && r.Service == service && r.OK() && (first == 0 || r.End < first) {
				first = r.End
			}
		}
		if first == 0 {
			d.recorder.expect("every surviving client is answered", false, client+" never was")
			return
		}
		worst = max(worst, first.Sub(killed))
	}
	d.recorder.expect("every surviving client is answered", true, "the last after "+short(worst))
}

// allBack waits until everything is as in the beginning, and compares.
func (d *Drill) allBack(ctx context.Context, stopWriting func()) error {
	begun := record.Now()
	settled, err := d.settledSince(ctx, begun, "", local)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		d.recorder.expect("all traffic is local again", false, err.Error())
	} else {
		d.recorder.expect("all traffic is local again", true, short(max(0, settled.Sub(begun)))+" after everything was ready")
	}
	if err := pause(ctx, quietFor); err != nil {
		return err
	}
	stopWriting()
	if err := d.plantBeforeComparison(ctx); err != nil {
		return err
	}
	return errors.Join(d.compareHolders(ctx), d.compareFinals(ctx))
}

// convergesIn limits the wait for equal holders after the last write.
const convergesIn = 30 * time.Second

// compareHolders waits until all holders are equal. It restarts processes that ended unexpectedly, and includes them.
func (d *Drill) compareHolders(ctx context.Context) error {
	begun := record.Now()
	var holders []oracle.Holder
	var failed error
	_, err := waitUntil(ctx, convergesIn, 100*time.Millisecond, func() bool {
		if failed = d.restore(ctx); failed != nil {
			return true
		}
		holders = d.holders(ctx)
		return oracle.Equal(holders)
	})
	d.recorder.hold(holders)
	d.recorder.note(fmt.Sprintf("holders compared %s after the last write", short(record.Now().Sub(begun))))
	return errors.Join(err, failed)
}

// compareFinals reads the writers' objects from every server. If a server ends unexpectedly meanwhile, it tries again.
func (d *Drill) compareFinals(ctx context.Context) error {
	var finals map[string]map[string]oracle.Object
	var failed error
	_, err := waitUntil(ctx, convergesIn, 100*time.Millisecond, func() bool {
		if failed = d.restore(ctx); failed == nil {
			finals, failed = d.finals(ctx)
		}
		return failed == nil
	})
	d.recorder.final(finals)
	if failed != nil {
		failed = fmt.Errorf("final objects: %w", failed)
	}
	return errors.Join(err, failed)
}
