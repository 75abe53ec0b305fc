package drill

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
)

// unexpectedBefore is how long before the collection of its exit status an unexpectedly ended process may have died.
const unexpectedBefore = 200 * time.Millisecond

// recorder records the events of the drill. It is safe for concurrent use.
type recorder struct {
	mu               sync.Mutex
	history          oracle.History
	alive            map[string]int // by process: the index of its present life in history.Lives
	unexpected       int
	marks            []report.Event
	spans            []report.Span
	detections       []time.Duration
	quietStarts      bool // starts make no marks while the estate starts
	currentStep      string
	unexpectedBefore int // the value of unexpected at the start of the current step
	lastUnexpected   string
	unitHistory      oracle.UnitHistory
}

func newRecorder() *recorder { return &recorder{alive: map[string]int{}, quietStarts: true} }

// process records an event of the supervisor.
func (rec *recorder) process(e dev.Event) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	mark := func(kind, text string) {
		rec.marks = append(rec.marks, report.Event{At: e.At, Kind: kind, Center: e.Center, Text: text})
	}
	if e.State == dev.StateRunning {
		rec.alive[e.Process] = len(rec.history.Lives)
		rec.history.Lives = append(
			rec.history.Lives,
			oracle.Life{Process: e.Process, Role: string(e.Role), Center: e.Center, Start: e.Done},
		)
		if !rec.quietStarts {
			mark(report.MarkStart, e.Process+" started")
		}
		return
	}
	i, there := rec.alive[e.Process]
	if !there {
		return
	}
	delete(rec.alive, e.Process)
	life := &rec.history.Lives[i]
	life.Signal, life.End = e.At, e.Done
	switch e.State {
	case dev.StateKilled:
		life.Killed = true
		mark(report.MarkKill, e.Process+" killed")
	case dev.StateExited:
		life.Killed, life.Unexpected, life.Signal = true, true, e.Done.Add(-unexpectedBefore)
		rec.unexpected++
		rec.lastUnexpected = e.Process + " (" + e.Detail + ")"
		mark(report.MarkLost, e.Process+" ended unexpectedly: "+e.Detail)
	}
}

// ready records that these processes are ready.
func (rec *recorder) ready(names ...string) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	at := record.Now()
	for _, name := range names {
		if i, there := rec.alive[name]; there && rec.history.Lives[i].Ready == 0 {
			rec.history.Lives[i].Ready = at
		}
	}
}

func (rec *recorder) register(r oracle.Registration) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.history.Registrations = append(rec.history.Registrations, r)
}

func (rec *recorder) wrote(w oracle.Write) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.history.Writes = append(rec.history.Writes, w)
}

// firstWrite returns the time of the first acknowledgement of a write that began after at, or zero if there is none yet.
func (rec *recorder) firstWrite(at record.Time) record.Time {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	first := record.Time(0)
	for _, w := range slices.Backward(rec.history.Writes) {
		if w.End < at {
			break // writes are recorded when they end
		}
		if w.Acknowledged && w.Begin >= at && (first == 0 || w.End < first) {
			first = w.End
		}
	}
	return first
}

func (rec *recorder) election(e oracle.Election) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.history.Elections = append(rec.history.Elections, e)
	if e.Leader != 0 {
		rec.marks = append(rec.marks, report.Event{At: e.Leader, Kind: report.MarkLeader, Text: e.New + " is the leader after " + e.Old})
	}
}

func (rec *recorder) mark(kind, center, text string) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.marks = append(rec.marks, report.Event{At: record.Now(), Kind: kind, Center: center, Text: text})
}

// lastMarks returns the newest events.
func (rec *recorder) lastMarks(n int) []report.Event {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	return slices.Clone(rec.marks[max(0, len(rec.marks)-n):])
}

// begin begins a step and ends the previous one.
func (rec *recorder) begin(number int, name, what string) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.quietStarts = false
	now := record.Now()
	rec.closeStep(now)
	rec.currentStep, rec.unexpectedBefore = name, rec.unexpected
	rec.spans = append(rec.spans, report.Span{Number: number, Name: name, What: what, From: now})
}

func (rec *recorder) closeStep(now record.Time) {
	if n := len(rec.spans); n > 0 && rec.spans[n-1].To == 0 {
		rec.spans[n-1].To = now
	}
}

func (rec *recorder) step() string {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	return rec.currentStep
}

// stepAt returns the name of the step that ran at a time.
func (rec *recorder) stepAt(at record.Time) (name string) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	for _, span := range rec.spans {
		if span.From <= at {
			name = span.Name
		}
	}
	return name
}

// note adds a line to the current step.
func (rec *recorder) note(text string) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	if n := len(rec.spans); n > 0 {
		rec.spans[n-1].Notes = append(rec.spans[n-1].Notes, text)
	}
}

// expect records whether an expectation of the current step is met. If it is not met, and a process ended unexpectedly in this
// step, the report shows it, but it does not count. The promises always count.
func (rec *recorder) expect(what string, met bool, detail string) {
	rec.judge(oracle.Expectation{What: what, Met: met, Detail: detail})
}

// expectInTime is like expect, for an expectation that a slow machine can miss.
func (rec *recorder) expectInTime(what string, met bool, detail string) {
	rec.judge(oracle.Expectation{What: what, Met: met, Detail: detail, Timed: true})
}

func (rec *recorder) judge(e oracle.Expectation) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	if n := len(rec.spans); !e.Met && n > 0 && rec.unexpected > rec.unexpectedBefore {
		rec.spans[n-1].Notes = append(
			rec.spans[n-1].Notes,
			fmt.Sprintf("not judged, because %s ended unexpectedly: %s: %s", rec.lastUnexpected, e.What, e.Detail),
		)
		return
	}
	e.Step = rec.currentStep
	rec.history.Expectations = append(rec.history.Expectations, e)
}

// requested records requests that have ended.
func (rec *recorder) requested(requests []record.Request) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.history.Requests = append(rec.history.Requests, requests...)
}

// since returns the requests that began in [from, to). They are stored roughly in the order of their ends.
func (rec *recorder) since(from, to record.Time) []record.Request {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	var found []record.Request
	for _, r := range slices.Backward(rec.history.Requests) {
		if r.End < from.Add(-10*time.Second) {
			break
		}
		if r.Start >= from && r.Start < to {
			found = append(found, r)
		}
	}
	return found
}

// end ends the last step.
func (rec *recorder) end() {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.closeStep(record.Now())
}

// hold records the feeds of the holders at the end.
func (rec *recorder) hold(holders []oracle.Holder) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.history.Holders = holders
}

// final records the objects that the servers show at the end.
func (rec *recorder) final(finals map[string]map[string]oracle.Object) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.history.Finals = finals
}

// owned records a version of an ownership map.
func (rec *recorder) owned(m oracle.OwnershipMap) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.unitHistory.Maps = append(rec.unitHistory.Maps, m)
}

func (rec *recorder) switchedOver(s oracle.Switchover) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.unitHistory.Switchovers = append(rec.unitHistory.Switchovers, s)
}

// units returns everything that was recorded about units.
func (rec *recorder) units() *oracle.UnitHistory {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	u := rec.unitHistory
	return &u
}

// close returns the whole record after the end of the drill. It ignores processes that ended later.
func (rec *recorder) close(ended record.Time) (oracle.History, report.Input) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.closeStep(ended)
	var marks []report.Event
	for _, m := range rec.marks {
		if m.At <= ended {
			marks = append(marks, m)
		}
	}
	return rec.history, report.Input{Steps: rec.spans, Marks: marks, Detections: rec.detections}
}
