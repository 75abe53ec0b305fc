package shifts

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/google/uuid"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// busyInterval is the time between two looks while a shift runs, and idleInterval at other times.
	busyInterval = 250 * time.Millisecond
	idleInterval = time.Second
	// proposeTimeout limits one proposal. If it is committed all the same, the next look sees that.
	proposeTimeout = 2 * time.Second
	// A reason to wait goes into the status once it has held for waitsDelay, and at most once in waitsInterval (rule 10 of intent).
	waitsDelay    = 5 * time.Second
	waitsInterval = time.Minute
)

// Loads is the load that data planes report. *load.Reader implements it.
type Loads interface {
	Service(name string) load.Load
	InForce(revision uint64) bool
}

// Config holds the dependencies of a Runner. All fields must be set.
type Config struct {
	// View returns this server's copy of the declared objects.
	View func() intent.View
	// Feeds holds the intent and the clusters' feeds.
	Feeds *feed.Set
	Loads Loads
	// Silent returns a function that says which clusters the server doesn't hear now.
	Silent func() func(cluster string) bool
	// Leads reports whether this server is the leader. Propose proposes a command through it, and fails if it isn't.
	Leads   func() bool
	Propose func(context.Context, *intentpb.Command) (intent.Result, error)
	Log     *slog.Logger
}

// Validate reports whether a field is missing.
func (c Config) Validate() error {
	if c.View == nil || c.Feeds == nil || c.Loads == nil || c.Silent == nil || c.Leads == nil || c.Propose == nil || c.Log == nil {
		return errors.New("shifts: all fields of the configuration must be set")
	}
	return nil
}

// Runner watches shifts, and proposes their steps while its server leads.
type Runner struct {
	cfg Config

	mu      sync.Mutex
	sampler sampler
	watched map[types.UID]*watched
	// reasons has the last reason to wait of each shift. Only Run uses it.
	reasons map[types.UID]reason
}

// watched is one shift, and what the last look saw.
type watched struct {
	watch shift.Watch
	shift *v1alpha1.TrafficShift
	seen  shift.Seen
}

// reason is why a shift waits, without its figures. It has held since a time. written is when the status last got a reason.
type reason struct {
	text           string
	since, written time.Time
	// refusal is why the state machine refused the step after sequence, at the time refused.
	refusal  string
	sequence int64
	refused  time.Time
}

// New checks the configuration and returns a Runner.
func New(cfg Config) (*Runner, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return &Runner{cfg: cfg, sampler: sampler{cfg: cfg}}, nil
}

// Run watches the shifts until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.sampler.close()
	}()
	for {
		interval, view, reasons := idleInterval, r.cfg.View(), map[types.UID]reason{}
		for _, w := range r.look(view) {
			if w.shift.Status.Phase.Running() {
				interval = busyInterval
			}
			if r.cfg.Leads() {
				reasons[w.shift.UID] = r.advance(ctx, view, w.shift, w.seen)
			}
		}
		r.reasons = reasons
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(interval):
		}
	}
}

// look observes all shifts that have not ended, and returns what it saw. The results are never changed.
func (r *Runner) look(view intent.View) (all []watched) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var live []*v1alpha1.TrafficShift
	for o := range v1alpha1.ShiftsOf(view.Lookup()) {
		if !o.Status.Phase.Ended() {
			live = append(live, o)
		}
	}
	kept := map[types.UID]*watched{}
	for i, sample := range r.sampler.sample(view, live) {
		o := live[i]
		w := r.watched[o.UID]
		if w == nil {
			w = &watched{}
		}
		w.shift, w.seen = o, w.watch.Observe(o, sample)
		kept[o.UID], all = w, append(all, watched{shift: o, seen: w.seen})
	}
	r.watched = kept
	return all
}

// Explain returns the plan of a shift, or false if there is no such shift.
func (r *Runner) Explain(name string) (answers.Shift, bool) {
	view := r.cfg.View()
	for o := range v1alpha1.ShiftsOf(view.Lookup()) {
		if o.Name != name {
			continue
		}
		if o.Status.Phase.Ended() {
			return shift.Explain(o, shift.Seen{}), true
		}
		return shift.Explain(o, r.seen(view, o)), true
	}
	return answers.Shift{}, false
}

// seen returns the last look at a shift that has not ended. It looks again only if the shift has changed since.
func (r *Runner) seen(view intent.View, o *v1alpha1.TrafficShift) shift.Seen {
	r.mu.Lock()
	last := watched{}
	if w := r.watched[o.UID]; w != nil {
		last = watched{shift: w.shift, seen: w.seen}
	}
	r.mu.Unlock()
	if last.shift == nil || last.shift.Status.Sequence < o.Status.Sequence {
		for _, w := range r.look(view) {
			if w.shift.UID == o.UID {
				return w.seen
			}
		}
	}
	return last.seen
}

// advance proposes the next step of a shift, if there is one. It returns why the shift waits.
func (r *Runner) advance(ctx context.Context, view intent.View, o *v1alpha1.TrafficShift, seen shift.Seen) reason {
	d, why := shift.Next(o, seen), r.reasons[o.UID]
	if d.State != nil && (why.sequence != o.Status.Sequence || seen.Now.Sub(why.refused) >= waitsDelay) {
		why.refusal, why.sequence, why.refused = r.propose(ctx, view, o, d.State, false), o.Status.Sequence, time.Time{}
		if why.refusal != "" {
			why.refused = seen.Now
		}
	}
	if d.State != nil && why.refusal != "" {
		d.Waits = "the next step was refused: " + why.refusal
	}
	if text := withoutFigures(d.Waits); text != why.text {
		why.text, why.since = text, seen.Now
	}
	message := shift.Shorten("waits: " + d.Waits)
	if d.Waits != "" && withoutFigures(message) != withoutFigures(o.Status.Message) &&
		seen.Now.Sub(why.since) >= waitsDelay && seen.Now.Sub(why.written) >= waitsInterval {
		next := o.Status.ShiftState
		next.Message, why.written = message, seen.Now
		r.propose(ctx, view, o, &next, true)
	}
	return why
}

func withoutFigures(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsDigit(c) || c == '.' {
			return -1
		}
		return c
	}, text)
}

// propose proposes a state. waits says that only its message is new. It returns why the state machine refused the state, if it did.
func (r *Runner) propose(ctx context.Context, view intent.View, o *v1alpha1.TrafficShift, next *v1alpha1.ShiftState, waits bool) (refusal string) {
	now, log := time.Now(), r.cfg.Log.With("shift", o.Name, "phase", next.Phase, "why", next.Message)
	var created *v1alpha1.Switchover
	if name := next.Shards.Switchover; name != "" && name != o.Status.Shards.Switchover {
		created = &v1alpha1.Switchover{
			TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: v1alpha1.KindSwitchover},
			ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(uuid.NewString()), Generation: 1, CreationTimestamp: metav1.NewTime(now)},
			Spec:       intent.ShiftSwitchover(view, nextMoves(o)),
		}
		created.Spec.Deadline = new(metav1.NewTime(now.Add(shift.SwitchoverDeadline)))
	}
	step, err := intent.EncodeStep(o, next, created)
	if err != nil {
		log.Error("cannot encode the step of a traffic shift", "error", err)
		return err.Error()
	}
	step.Waits = waits
	command := &intentpb.Command{Id: make([]byte, intent.IDSize), ProposedAtUnixMs: now.UnixMilli(), Operation: &intentpb.Command_StepShift{StepShift: step}}
	_, _ = rand.Read(command.Id) // Read never returns an error
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	switch result, err := r.cfg.Propose(ctx, command); {
	case err != nil:
		log.Warn("the step of a traffic shift failed", "error", err)
	case !result.OK:
		refusal = fmt.Sprint(result.Errors().ToAggregate())
		log.Warn("the step of a traffic shift was refused", "refused", refusal)
	default:
		log.Info("a traffic shift has made a step", "revision", result.Revision)
	}
	return refusal
}

// nextMoves returns the moves of a shift's next switchover.
func nextMoves(o *v1alpha1.TrafficShift) []v1alpha1.Move {
	return shift.Moves(o.Status.Plan, o.Status.Shards.Moved != "")
}
