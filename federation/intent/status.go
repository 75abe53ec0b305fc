package intent

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/adoption"
	"pentad.dev/pentad/unitization/switchover"
)

// maxStored is the largest size of an object's JSON in bytes, including the status that the state machine writes.
const maxStored = 4 << 20

// ownsStatus reports whether only the state machine writes the status of a kind, because it shows what happened, such
// as the ownership state.
func ownsStatus(kind string) bool {
	d := v1alpha1.Describe(kind)
	return d != nil && !d.StatusDerived()
}

// updateStatus writes the new ownership into the status of the command's object. It returns new versions of the other
// objects whose status changes, in the order stores, unitizations, switchovers, each sorted by name. Object is nil for
// a deletion, and prev for a creation.
func (e *entry) updateStatus(object, prev *Object) ([]*Object, field.ErrorList) {
	subject := object
	if subject == nil {
		subject = prev
	}
	var shown []*Object
	each := func(kind string, names []string) {
		for _, name := range names {
			stored, ok := e.state.get(kind, name)
			if !ok || subject != nil && subject.Kind == kind && subject.Name == name {
				continue
			}
			if o := e.written(stored); !v1alpha1.StatusEqual(o.decoded, stored.decoded) {
				shown = append(shown, o)
			}
		}
	}
	now := e.state.ownership
	if !e.f.config.broken.has(brokenStatusStays) {
		for i := range behaviours {
			if b := &behaviours[i]; b.touched != nil {
				each(b.kind, b.touched(e.before, now))
			}
		}
	}
	if object != nil && ownsStatus(object.Kind) && !e.keepsProposedStatus(object, prev) {
		*object = *e.written(object)
	}
	return shown, append(e.validateSizes(append(slices.Clone(shown), object)), e.validateDeclaration(object)...)
}

// keepsProposedStatus reports whether to keep a status that the proposer invented. That happens only if a test has
// broken the rule.
func (e *entry) keepsProposedStatus(object, prev *Object) bool {
	var old v1alpha1.Object
	if prev != nil {
		old = prev.decoded
	}
	return e.f.config.broken.has(brokenOwnedStatus) && len(validateStatusKept(object.decoded, old)) > 0
}

// validateSizes refuses a command if its effects wouldn't fit a feed record or a snapshot, because other processes
// could then never receive the state.
func (e *entry) validateSizes(objects []*Object) field.ErrorList {
	var errs field.ErrorList
	for _, o := range objects {
		if o != nil && len(o.Value) > maxStored {
			errs = append(errs, field.TooLong(field.NewPath("status"), "", maxStored))
		}
		for _, record := range e.f.recordsOf(o) {
			if len(record.Value) > feed.MaxValue {
				errs = append(errs, field.TooLong(field.NewPath("status"), "", feed.MaxValue))
			}
		}
	}
	for _, name := range touched(e.before.Maps, e.state.ownership.Maps) {
		m := e.state.ownership.Maps[name]
		if m == nil {
			continue
		}
		if size := len(ownershipRecord(name, m)); size > feed.MaxValue {
			errs = append(errs, field.Invalid(field.NewPath("spec", "units"), fmt.Sprintf("%d ranges", len(m.Ranges)),
				fmt.Sprintf("the ownership map of %q would have %d bytes, at most %d are allowed: use fewer, longer ranges",
					name, size, feed.MaxValue)))
		}
	}
	return errs
}

// validateDeclaration refuses a declaration that wouldn't fit a feed record. The record may be longer than the
// proposed JSON, because the encoder writes some characters as six bytes, and adds omitted fields. Only a long object
// can exceed the limit.
func (e *entry) validateDeclaration(object *Object) field.ErrorList {
	if object == nil || !inFeed(object.Kind) || len(object.Value) <= feed.MaxValue/10 {
		return nil
	}
	if size := len(e.f.declaration(object)); size > feed.MaxValue && !e.f.config.broken.has(brokenLongRecords) {
		return field.ErrorList{field.Invalid(field.NewPath("spec"), fmt.Sprintf("%d bytes with the labels", size),
			fmt.Sprintf("servers tell it with the labels in at most %d bytes, as encoded there: declare less", feed.MaxValue))}
	}
	return nil
}

// written returns a copy of an object with the status that shows the present ownership. The rest of its JSON stays as
// proposed.
func (e *entry) written(object *Object) *Object {
	write := behaviourOf(object.Kind).status
	next := *object
	if write == nil { // the rules of a kind that acts have written the status already
		next.Value = setStatus(object.Value, v1alpha1.Describe(object.Kind).StatusOf(object.decoded))
		return &next
	}
	decoded, status := write(e, object.decoded)
	next.decoded, next.Value = decoded, setStatus(object.Value, status)
	return &next
}

func storeStatus(o *v1alpha1.Store, s *switchover.Store) v1alpha1.StoreStatus {
	status := v1alpha1.StoreStatus{ObservedGeneration: o.Generation, Conditions: o.Status.Conditions}
	status.Failover, status.Approvals = o.Status.Failover, o.Status.Approvals
	if s == nil {
		return status
	}
	status.Primary, status.Token = s.Primary, decimal(s.Token)
	status.Switchover, status.TwoWritersPossible = s.Lock, s.TwoWritersPossible
	status.Degraded, status.WithoutStandby = s.Degraded, s.WithoutStandby
	status.Unproven = adoption.Unproven(s)
	status.ElasticJoined = slices.ContainsFunc(s.Members, o.Spec.IsElastic)
	status.State = v1alpha1.StoreClosed
	if s.Accepting {
		status.State = v1alpha1.StoreOpen
	}
	return status
}

func unitizationStatus(o *v1alpha1.Unitization, m *switchover.Map) v1alpha1.UnitizationStatus {
	status := v1alpha1.UnitizationStatus{ObservedGeneration: o.Generation, Conditions: o.Status.Conditions}
	if m == nil {
		return status
	}
	status.Epoch, status.Wanted = decimal(m.Epoch), slices.Clone(m.Wanted)
	for _, r := range m.Ranges {
		owned := v1alpha1.OwnedRange{
			ShardRange: shardRange(r.From, r.To), Unit: r.Unit, Cells: append([]string{}, r.Cells...),
			State: v1alpha1.RangeOpen, Since: decimal(r.Since), Switchover: r.Lock,
		}
		if r.Frozen {
			owned.State = v1alpha1.RangeFrozen
		}
		status.Ranges = append(status.Ranges, owned)
	}
	return status
}

// switchoverStatus returns a switchover's status. It consists of the state of the switchover, and of the times at
// which this and earlier entries changed the phase.
func (e *entry) switchoverStatus(o *v1alpha1.Switchover, s *switchover.Switchover) v1alpha1.SwitchoverStatus {
	status := v1alpha1.SwitchoverStatus{ObservedGeneration: o.Generation, Conditions: o.Status.Conditions}
	if s == nil {
		return status
	}
	status.Phase, status.PlanHash, status.ApprovedBy = v1alpha1.SwitchoverPhase(s.Phase.String()), s.Hash, s.Approver
	status.FreezeEpoch, status.CommitEpoch = decimal(s.Freeze), decimal(s.Commit)
	status.WaitedOut, status.Message = s.WaitedOut, s.Message
	status.Plan, status.Approvals = plannedMoves(s.Plan), e.approvalsOf(o)
	for _, m := range s.Plan.Stores {
		status.StorePlan = append(status.StorePlan, v1alpha1.PlannedStore{
			Store: m.Store, Primary: m.Primary, ToPrimary: m.Target, MayFallBehind: m.MayFallBehind,
		})
	}
	status.Measured, status.EstimatedDataLoss = o.Status.Measured, o.Status.EstimatedDataLoss
	if loss := e.dataLoss(s); loss != "" {
		status.EstimatedDataLoss = loss
	}

	status.Reconnect = o.Status.Reconnect
	if seconds := e.converged.GetReconnectSeconds(); seconds > 0 && e.converged.GetUid() == s.UID {
		status.Reconnect = &metav1.Duration{Duration: time.Duration(seconds) * time.Second}
	}

	status.History = append(status.History, o.Status.History...)
	for _, phase := range passed(e.before.Switchovers[s.Name], s) {
		status.History = append(status.History, v1alpha1.PhaseTime{Phase: phase, Time: metav1.NewMicroTime(e.at)})
	}
	return status
}

func plannedMoves(plan switchover.Plan) (all []v1alpha1.PlannedMove) {
	for _, m := range plan.Moves {
		all = append(all, v1alpha1.PlannedMove{
			Unitization: m.Unitization, ShardRange: shardRange(m.From, m.To),
			Unit: m.Unit, Cells: append([]string{}, m.Cells...), ToUnit: m.ToUnit, ToCells: append([]string{}, m.ToCells...),
		})
	}
	return all
}

// passed returns the phases that a switchover went through in one entry, including the present one. Without stores to
// move, it skips the phases about stores.
func passed(before, now *switchover.Switchover) []v1alpha1.SwitchoverPhase {
	var from switchover.Phase
	if before != nil && before.UID == now.UID {
		from = before.Phase
	}
	if from == now.Phase {
		return nil
	}
	var through []v1alpha1.SwitchoverPhase
	if now.Phase <= switchover.PhaseDone && from > 0 {
		for p := from + 1; p < now.Phase; p++ {
			ofStores := p == switchover.PhaseFencing || p == switchover.PhaseCatchingUp || p == switchover.PhasePromoted
			if !ofStores || len(now.Plan.Stores) > 0 {
				through = append(through, v1alpha1.SwitchoverPhase(p.String()))
			}
		}
	}
	return append(through, v1alpha1.SwitchoverPhase(now.Phase.String()))
}

// dataLoss returns what a disaster switchover may have lost, once the old stores are fenced. The old primary of an
// asynchronous store may have acknowledged writes that no other member has. Only that primary knows how many, so
// dataLoss omits a store whose old primary has reported its position.
func (e *entry) dataLoss(now *switchover.Switchover) string {
	was := e.before.Switchovers[now.Name]
	if was == nil || now.Mode != switchover.Disaster || was.Phase >= switchover.PhaseCatchingUp ||
		now.Phase < switchover.PhaseCatchingUp || now.Phase > switchover.PhaseDone {
		return ""
	}
	var lost []string
	for _, move := range now.Plan.Stores {
		store := e.state.ownership.Stores[move.Store]
		guaranteed := store.Guaranteed() && (!move.WithoutStandby || len(store.Members) <= 2)
		if guaranteed || move.Primary == move.Target || e.reportedFence(was, move) {
			continue
		}
		held := store.Order.Position
		lost = append(lost, fmt.Sprintf("store %s: what %s acknowledged beyond what %s held, epoch %d index %d",
			move.Store, move.Primary, move.Target, held.Epoch, held.Index))
	}
	return strings.Join(lost, "; ")
}

// reportedFence reports whether the old primary has reported the fence itself, in this entry or before.
func (e *entry) reportedFence(was *switchover.Switchover, move switchover.StoreMove) bool {
	if _, before := was.Reports[move.Store][move.Primary]; before {
		return true
	}
	return slices.ContainsFunc(e.reports, func(r switchover.StoreReported) bool {
		return r.Store == move.Store && r.Member == move.Primary && r.UID == was.UID && r.Report.Step == was.Step
	})
}
