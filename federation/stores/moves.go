package stores

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/switchover"
)

// Moves returns what the last switchovers did to a store, the newest first. It includes deleted Switchovers that a keeper remembers.
func Moves(e Evidence) []answers.StoreMove {
	e = e.withElastic()
	var all []answers.StoreMove
	for _, m := range e.Moves {
		all = append(all, Measure(e, m))
	}
	all = append(all, deletedMoves(e)...)
	all = slices.DeleteFunc(all, func(m answers.StoreMove) bool { return !e.Shown(m) })
	slices.SortStableFunc(all, func(a, b answers.StoreMove) int { return a.Time.Compare(b.Time) })
	slices.Reverse(all)
	return all[:min(len(all), model.MaxStoreMoves)]
}

// Measure returns what one switchover did to a store. Keepers forget old moves, so it starts from the switchover's status.measured.
func Measure(e Evidence, m Move) answers.StoreMove {
	e = e.withElastic() // a retired member may have been the primary
	out := answers.StoreMove{
		Store: m.Store, Switchover: m.Name, Mode: string(m.Spec.Mode), Phase: string(m.Status.Phase), From: m.Primary, To: m.ToPrimary,
		Time: m.began().UTC(),
	}
	if i := slices.IndexFunc(m.Status.Measured, func(had v1alpha1.MeasuredStore) bool { return had.Store == m.Store }); i >= 0 {
		fromStatus(&out, m.Status.Measured[i])
	}
	opened := m.ToPrimary
	if m.Status.Phase == v1alpha1.PhaseAborted {
		opened = m.Primary
	}
	if m.Primary == m.ToPrimary && slices.Contains(m.Spec.WithoutStandby, m.Store) {
		opened = "" // its log has the commits that waited for the standby in vain, so it shows too short a pause
	}

	for _, member := range e.Members {
		for _, reported := range member.moves() {
			if reported.GetSwitchoverUid() == string(m.UID) {
				e.add(&out, member.Center, reported, member.Center == opened)
			}
		}
	}
	out.Loss = e.loss(m, out.Loss)
	out.By = e.measuredBy(out)
	e.estimate(&out, m)
	return out
}

// deletedMoves returns the moves that only the keepers know.
func deletedMoves(e Evidence) (all []answers.StoreMove) {
	index := map[string]int{}
	for _, member := range e.Members {
		for _, reported := range member.moves() {
			uid, ended := reported.GetSwitchoverUid(), fromUnixMicro(1000*reported.GetEndedUnixMs())
			if _, known := e.move(uid); known {
				continue
			}
			if _, caused := e.cause(member.Center, reported); switchover.IsResync(uid) && (caused || reported.GetLoss() == nil) {
				continue // a resync moves nothing, so it is shown only with a loss that no switchover shows
			}
			i, ok := index[uid]
			if !ok {
				i, index[uid] = len(all), len(all)
				name := cmp.Or(reported.GetSwitchover(), uid, "unknown") // webhooks know no names
				all = append(all, answers.StoreMove{Store: e.Store.Name, Switchover: printable(name), Time: ended})
			}
			if ended.Before(all[i].Time) {
				all[i].Time = ended
			}
			e.add(&all[i], member.Center, reported, true)
			all[i].By = e.measuredBy(all[i])
		}
	}
	return all
}

// add adds one member's report to a move. The report's time without writes counts only if the switchover may have opened that member.
func (e Evidence) add(out *answers.StoreMove, member string, reported *modelpb.StoreMove, mayBeOpened bool) {
	for _, p := range reported.GetParts() {
		out.Parts = append(out.Parts, answers.StorePart{
			Member: member, Step: printable(p.GetAction()), Name: printable(p.GetName()), Took: time.Duration(p.GetTookUs()) * time.Microsecond,
		})
	}
	step := func(p answers.StorePart) fence.Action {
		action, _ := fence.ParseAction(p.Step) // an unknown step comes first
		return action
	}
	slices.SortStableFunc(out.Parts, func(a, b answers.StorePart) int { return cmp.Compare(step(a), step(b)) })
	// If the clocks disagree so much that the store opened before it closed, there is no measurement.
	last, opened := fromUnixMicro(reported.GetLastCommitUnixUs()), fromUnixMicro(reported.GetOpenedUnixUs())
	if pause := opened.Sub(last); mayBeOpened && !last.IsZero() && pause >= 0 && pause <= model.MaxStoreTime {
		out.WithoutWrites = &pause
	}
	loss := reported.GetLoss()
	if _, known := e.cause(member, reported); !known && (loss.GetTransactions() > 0 || loss.GetUncounted() != "") {
		out.OtherLosses = append(out.OtherLosses, *lossOf(member, loss))
	}
}

func (e Evidence) move(uid string) (Move, bool) {
	if i := slices.IndexFunc(e.Moves, func(m Move) bool { return string(m.UID) == uid }); i >= 0 {
		return e.Moves[i], true
	}
	return Move{}, false
}

// cause returns the switchover that a member's loss belongs to: the first one that took the store from this member after the member got the
// loss's token. It returns false if the report has no loss, or if that Switchover was deleted.
func (e Evidence) cause(member string, reported *modelpb.StoreMove) (cause Move, found bool) {
	if reported.GetLoss() == nil {
		return Move{}, false
	}
	for _, m := range e.Moves {
		if m.Primary == member && m.changedPrimary() && m.freeze() > reported.GetLoss().GetToken() && (!found || m.freeze() < cause.freeze()) {
			cause, found = m, true
		}
	}
	if !found {
		return Move{}, false
	}
	// If the true cause was deleted, the search finds a later switchover. That one began after the member reported the loss.
	if followed, known := e.move(reported.GetSwitchoverUid()); known {
		return cause, cause.freeze() <= followed.freeze()
	}
	return cause, time.UnixMilli(reported.GetEndedUnixMs()).After(cause.began())
}

// freeze returns the token of the switchover's fence, or 0 before the freeze.
func (m Move) freeze() uint64 {
	epoch, _ := strconv.ParseUint(m.Status.FreezeEpoch, 10, 64)
	return epoch
}

// estimate marks a loss that is not counted yet as unknown, and sets the estimate of a Disaster that may have lost acknowledged writes (rule 13
// of stores). An estimate in the status stays.
func (e Evidence) estimate(out *answers.StoreMove, m Move) {
	moves := m.changedPrimary() || m.Status.Phase.Running() && m.Primary != m.ToPrimary
	out.LossUnknown = out.Loss == nil && moves
	lossy := e.Store.Spec.Replication != v1alpha1.ReplicationSynchronous || m.Spec.AcceptDataLoss && e.Store.Status.Degraded != "" || out.Estimate != nil
	if !out.LossUnknown || m.Spec.Mode != v1alpha1.SwitchoverDisaster || !lossy {
		out.Estimate = nil
		return
	}
	primaryAgain := slices.ContainsFunc(e.Moves, func(later Move) bool { return later.ToPrimary == m.Primary && later.freeze() > m.freeze() })
	if out.Estimate != nil || primaryAgain {
		return
	}
	target := e.member(m.ToPrimary)
	if lag, ok := e.member(m.Primary).StandbyLags[m.ToPrimary]; ok {
		out.Estimate = &lag
	} else if _, fenced := m.reached(v1alpha1.PhaseFencing); !fenced && target.up() && target.lag().Age > 0 {
		lag := target.lag() // it may include the time since the primary failed, and 0 may mean unknown
		out.Estimate = &lag
	}
}

// Measured returns the entry of status.measured for a move.
func Measured(m answers.StoreMove) v1alpha1.MeasuredStore {
	signed := func(n uint64) int64 { return int64(min(n, math.MaxInt64)) }
	out := v1alpha1.MeasuredStore{Store: m.Store, By: m.By}
	if m.WithoutWrites != nil {
		out.WithoutWrites = &metav1.Duration{Duration: *m.WithoutWrites}
	}
	if l := m.Loss; l != nil {
		out.Lost = &v1alpha1.LostWrites{Transactions: signed(l.Transactions), Bytes: signed(l.Bytes), Uncounted: l.Uncounted}
		out.Lost.Span.Duration = span(l)
	}
	if l := m.Estimate; l != nil {
		out.Estimate = &v1alpha1.LossEstimate{Lag: metav1.Duration{Duration: l.Age}, Bytes: signed(l.Bytes)}
	}
	return out
}

// fromStatus is the inverse of Measured.
func fromStatus(out *answers.StoreMove, had v1alpha1.MeasuredStore) {
	if had.WithoutWrites != nil {
		out.WithoutWrites = &had.WithoutWrites.Duration
	}
	if l := had.Lost; l != nil {
		out.Loss = &answers.StoreLoss{Member: out.From, Transactions: uint64(l.Transactions), Bytes: uint64(l.Bytes), Uncounted: l.Uncounted}
	}
	if l := had.Estimate; l != nil {
		out.Estimate = &answers.StoreLag{Age: l.Lag.Duration, Bytes: uint64(l.Bytes)}
	}
}
