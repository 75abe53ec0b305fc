package recovery

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/unitization/shift"
)

// maxRecords limits the copies of Switchovers. Beyond it, the oldest ones that were rolled back are dropped.
const maxRecords = 2 * v1alpha1.MaxRecoverySteps

// record copies the status of the run's Switchovers, as long as they exist.
func (r *run) record() {
	for _, s := range r.Steps {
		if moves(s.RecoveryStep) && s.Object != "" && r.recordOf(s.Object) == nil {
			r.Switchovers = append(r.Switchovers, v1alpha1.SwitchoverRecord{Name: s.Object, Step: s.Name})
		}
	}
	for i := range r.Switchovers {
		c := &r.Switchovers[i]
		sw, ok := v1alpha1.Get[*v1alpha1.Switchover](r.estate.Lookup, c.Name)
		if ok && slices.ContainsFunc(sw.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Name == r.name }) {
			c.SwitchoverStatus = sw.Status
			c.Conditions = nil
		}
	}
	excess := len(r.Switchovers) - maxRecords
	r.Switchovers = slices.DeleteFunc(r.Switchovers, func(c v1alpha1.SwitchoverRecord) bool {
		drop := excess > 0 && c.Phase == v1alpha1.PhaseAborted && r.Step(c.Step).Object != c.Name
		if drop {
			excess--
		}
		return drop
	})
}

func (r *run) recordOf(name string) *v1alpha1.SwitchoverRecord {
	for i := range r.Switchovers {
		if r.Switchovers[i].Name == name {
			return &r.Switchovers[i]
		}
	}
	return nil
}

// reached returns when a switchover first reached one of some phases, or the zero time.
func reached(c *v1alpha1.SwitchoverRecord, phases ...v1alpha1.SwitchoverPhase) time.Time {
	for _, h := range c.History {
		if slices.Contains(phases, h.Phase) {
			return h.Time.Time
		}
	}
	return time.Time{}
}

// tally is the longest of some measurements, and what is missing from them.
type tally struct {
	longest time.Duration
	missing []string
	// unmeasured names the stores for which no keeper or webhook has reported.
	unmeasured []string
	// byWebhook names the stores whose own webhooks have reported.
	byWebhook []string
}

func (t *tally) add(d time.Duration) { t.longest = max(t.longest, d) }

func (t *tally) lacks(what string) { t.missing = append(t.missing, what) }

// noteSource remembers who has measured a store.
func (t *tally) noteSource(m v1alpha1.MeasuredStore) {
	if m.By == v1alpha1.MeasuredByWebhook && !slices.Contains(t.byWebhook, m.Store) {
		t.byWebhook = append(t.byWebhook, m.Store)
	}
}

// figure judges the tally. A part of the measurements can miss an objective, but only all of them can meet it.
func (t *tally) figure(objective *metav1.Duration, basis string) v1alpha1.Figure {
	if len(t.byWebhook) > 0 {
		basis = shift.Shorten(basis + "; measured by the webhooks of " + few(t.byWebhook))
	}

	f := v1alpha1.Figure{Value: &metav1.Duration{Duration: t.longest}, Verdict: v1alpha1.VerdictMet, Message: basis}
	if len(t.unmeasured) > 0 {
		t.lacks("no keeper or webhook has measured these stores: " + few(t.unmeasured))
	}
	if len(t.missing) > 0 {
		f = v1alpha1.Figure{Verdict: v1alpha1.VerdictUnknown, Message: shift.Shorten(few(t.missing))}
		if t.longest > 0 {
			f.Message = shift.Shorten("the measured part is " + t.longest.String() + ", but " + f.Message)
		}
	} else if objective == nil {
		f.Verdict = v1alpha1.VerdictNoObjective
	}
	if objective != nil && t.longest > objective.Duration {
		f.Verdict = v1alpha1.VerdictMissed
	}
	return f
}

// measure updates the figures. ended says that the run had ended before this round, and newSign that the round found the last sign of life.
func (r *run) measure(ended, newSign bool) {
	f := &r.Figures
	wasOpen := f.OpenedAt != nil
	missing := r.noteOpening(ended)
	rto, rpo := tally{missing: missing}, tally{missing: slices.Clone(missing)}
	for _, s := range r.Steps {
		if s.Phase == v1alpha1.StepDone && s.Object == "" && len(s.Plan)+len(s.StorePlan) > 0 {
			rto.lacks("another switchover did the work of step " + s.Name)
			rpo.lacks("another switchover did the work of step " + s.Name)
		}
	}
	for i := range r.Switchovers {
		c := &r.Switchovers[i]
		if reason.OfStatus(c.Message) == reason.Unserved {
			rto.lacks("switchover " + c.Name + " ended without a ready instance")
		}
		rpo.addLosses(r.estate.Lookup, c)
		if !r.disaster() {
			rto.addPauses(c)
		}
	}
	r.noteEarlierDisasters(&rpo)
	f.RPO = rpo.figure(r.Objectives.RPO, shift.Shorten("the longest time span of the writes that a store has lost"+r.beyondRPO()))

	awaited, programs := r.awaitedPrograms(), ""
	if awaited {
		r.addPrograms(&rto)
		programs = ", with the start of the programs"
	}
	switch {
	case !r.disaster():
		f.RTO = rto.figure(r.Objectives.RTO, "the longest time that a store or shards took no writes"+programs)
	case wasOpen && !newSign && (ended || !awaited) && (f.EntriesMovedAt != nil || !r.awaitsEntries()): // the figure is final
	default:
		r.addOutage(&rto)
		f.RTO = rto.figure(r.Objectives.RTO, "from the last sign of life until all shards were open and all Entries had moved"+
			programs+r.uncountedNameServers())
	}
}

// noteOpening sets OpenedAt when everything has moved, or returns what hasn't.
func (r *run) noteOpening(ended bool) (missing []string) {
	if r.Figures.OpenedAt != nil {
		return nil
	}
	var times []time.Time
	for _, s := range r.Steps {
		switch c := r.recordOf(s.Object); {
		case !moves(s.RecoveryStep):
		case s.Phase != v1alpha1.StepDone:
			missing = append(missing, "step "+s.Name+" is not done")
		case c != nil: // only the phase Done waits for the new primaries and the relays
			times = append(times, reached(c, v1alpha1.PhaseDone))
		}
	}
	switch {
	case len(missing) > 0:
		return missing
	case len(times) == 0:
		return []string{"the run has moved no shards and no store"}
	case ended || !r.spec.Failback && len(LeftBehind(r.estate, r.RecoveryStatus)) > 0:
		return []string{"shards or stores stayed in " + r.Evacuate.Place()}
	}
	r.Figures.OpenedAt = stamp(slices.MaxFunc(times, time.Time.Compare))
	return nil
}

func measured(c *v1alpha1.SwitchoverRecord, store string) v1alpha1.MeasuredStore {
	if i := slices.IndexFunc(c.Measured, func(m v1alpha1.MeasuredStore) bool { return m.Store == store }); i >= 0 {
		return c.Measured[i]
	}
	return v1alpha1.MeasuredStore{}
}

func (t *tally) addLosses(lookup v1alpha1.Lookup, c *v1alpha1.SwitchoverRecord) {
	for _, p := range c.StorePlan {
		store, declared := lookup.Store(p.Store)
		m := measured(c, p.Store)
		switch lost := m.Lost; {
		case p.Primary == p.ToPrimary || c.Phase == v1alpha1.PhaseAborted:
		case lost == nil && m.Estimate != nil:
			t.lacks("the loss of store " + p.Store + " is only estimated at " + m.Estimate.Lag.Duration.String() + " until its old primary is back")
		case lost == nil && c.WaitedOut && (m.By != "" || declared && store.Spec.HasKeepers()):
			t.lacks("the loss of store " + p.Store + " can't be counted before its old primary " + p.Primary + " is back")
		case lost == nil:
			t.unmeasured = append(t.unmeasured, p.Store)
		case lost.Uncounted != "" || lost.Transactions > 0 && lost.Span.Duration == 0:
			t.add(lost.Span.Duration)
			t.lacks("store " + p.Store + ": " + cmp.Or(lost.Uncounted, "the times of its lost writes are unknown"))
		default:
			t.add(lost.Span.Duration)
			t.noteSource(m)
		}
	}
}

// mayReconnect is why the RTO of a switchover with status.reconnect is unknown.
const mayReconnect = "instances had just returned, so gRPC callers may have failed for longer"

func (t *tally) addPauses(c *v1alpha1.SwitchoverRecord) {
	frozen, opened := reached(c, v1alpha1.PhaseFrozen), reached(c, v1alpha1.PhaseDone, v1alpha1.PhaseAborted)
	if !frozen.IsZero() && len(c.Plan) > 0 {
		t.add(opened.Sub(frozen))
	}
	if c.Reconnect != nil && !slices.Contains(t.missing, mayReconnect) {
		t.lacks(mayReconnect)
	}

	for _, p := range c.StorePlan {
		if m := measured(c, p.Store); m.WithoutWrites != nil {
			t.add(m.WithoutWrites.Duration)
			t.noteSource(m)
		} else if !reached(c, v1alpha1.PhaseFencing).IsZero() {
			t.unmeasured = append(t.unmeasured, p.Store)
		}
	}
}

// entries returns the Entries that existed at the start, and have an address in the place.
func (r *run) entries() (all []*v1alpha1.Entry) {
	for e := range v1alpha1.List[*v1alpha1.Entry](r.estate.Lookup) {
		if !e.CreationTimestamp.After(r.StartedAt.Time) &&
			slices.ContainsFunc(e.Spec.Addresses, func(a v1alpha1.EntryAddress) bool { return r.inside(a.Center) }) {
			all = append(all, e)
		}
	}
	return all
}

// uncountedNameServers qualifies the basis of an RTO, because a name server that is only cut off may still give users an old answer.
func (r *run) uncountedNameServers() string {
	for _, e := range r.entries() {
		if dns := e.Spec.DNS; dns != nil && slices.ContainsFunc(dns.Servers, func(s string) bool { return r.inside(dns.Centers[s]) }) {
			return "; name servers that were silent together with their centers are not counted"
		}
	}
	return ""
}

// awaitsEntries reports whether Entries may still complete the RTO. After the start of a later run, their changes belong to that one.
func (r *run) awaitsEntries() bool {
	for o := range v1alpha1.List[*v1alpha1.Recovery](r.estate.Lookup) {
		if r.StartedAt.Before(o.Status.StartedAt) {
			return false
		}
	}
	return r.Figures.RTO.Value == nil && len(r.entries()) > 0
}

// addOutage measures the RTO of a Disaster.
func (r *run) addOutage(t *tally) {
	f, entries := &r.Figures, r.entries()
	var written []time.Time
	for _, e := range entries {
		leadsIn := func(a v1alpha1.EntryAddress) bool {
			return r.inside(a.Center) && slices.Contains(e.Status.Answer, a.IP)
		}
		if e.Status.WrittenAt != nil && !slices.ContainsFunc(e.Spec.Addresses, leadsIn) {
			written = append(written, e.Status.WrittenAt.Time)
		} else if f.OpenedAt != nil {
			t.lacks("DNS may still lead entry " + e.Name + " to " + r.Evacuate.Place() + " (see `pentad entry explain " + e.Name + "`)")
		}
	}
	if f.OpenedAt != nil && len(written) > 0 && len(written) == len(entries) {
		f.EntriesMovedAt = stamp(slices.MaxFunc(written, time.Time.Compare))
	}
	if f.LastSignOfLife == nil {
		t.lacks("the beginning of the outage is unknown: " + r.Evacuate.Place() + " was still in contact, or no server knew its last sign of life")
		return
	}
	for _, at := range []*metav1.MicroTime{f.OpenedAt, f.EntriesMovedAt} {
		if at != nil {
			t.add(at.Sub(f.LastSignOfLife.Time))
		}
	}
}

// noteEarlierDisasters keeps a Disaster from meeting its RPO if an earlier one has moved stores during the same outage.
func (r *run) noteEarlierDisasters(rpo *tally) {
	if !r.disaster() {
		return
	}
	outage := cmp.Or(r.Figures.LastSignOfLife, r.StartedAt)
	moved := func(c v1alpha1.SwitchoverRecord) bool {
		return len(c.StorePlan) > 0 && c.Phase != v1alpha1.PhaseAborted
	}
	for o := range v1alpha1.List[*v1alpha1.Recovery](r.estate.Lookup) {
		if s := &o.Status; o.Spec.Mode == v1alpha1.SwitchoverDisaster && slices.ContainsFunc(s.Centers, r.inside) &&
			s.StartedAt.Before(r.StartedAt) && !s.EndedAt.Before(outage) && slices.ContainsFunc(s.Switchovers, moved) {
			rpo.lacks("recovery " + o.Name + " has also moved stores: see its report")
		}
	}
}
