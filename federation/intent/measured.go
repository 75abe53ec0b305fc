package intent

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

const (
	// MeasuredLevel is the lowest level of the estate at which Switchovers have status.measured.
	MeasuredLevel = 4
	// ReconnectLevel is the same for status.reconnect.
	ReconnectLevel = 6
	// MaxUncounted is the largest length of the reason why a loss was not counted, in bytes.
	MaxUncounted = 256
	// maxMeasuredObject is the largest size to which measurements may grow a Switchover. The rest of maxStored is left for its later phases.
	maxMeasuredObject = maxStored / 2
)

// Measurement returns the part of a SetMeasured command that writes m into the status of a switchover. It keeps whole microseconds of the time
// without writes, and whole milliseconds of the lag.
func Measurement(s *v1alpha1.Switchover, m v1alpha1.MeasuredStore) *intentpb.Measurement {
	out := &intentpb.Measurement{Switchover: s.Name, Uid: string(s.UID), Store: m.Store}
	out.ByWebhook = m.By == v1alpha1.MeasuredByWebhook
	if m.WithoutWrites != nil {
		us := m.WithoutWrites.Microseconds()
		out.WithoutWritesUs = &us
	}
	if l := m.Lost; l != nil {
		out.Lost = &intentpb.MeasuredLoss{Transactions: l.Transactions, Bytes: l.Bytes, Uncounted: l.Uncounted, SpanUs: l.Span.Microseconds()}
	}
	if l := m.Estimate; l != nil {
		out.Estimate = &intentpb.EstimatedLoss{LagMs: l.Lag.Milliseconds(), Bytes: l.Bytes}
	}
	return out
}

// measuredStore is the inverse of Measurement.
func measuredStore(m *intentpb.Measurement) v1alpha1.MeasuredStore {
	out := v1alpha1.MeasuredStore{Store: m.GetStore()}
	if m.GetByWebhook() {
		out.By = v1alpha1.MeasuredByWebhook
	}
	if m.WithoutWritesUs != nil {
		out.WithoutWrites = &metav1.Duration{Duration: time.Duration(m.GetWithoutWritesUs()) * time.Microsecond}
	}
	if l := m.GetLost(); l != nil {
		out.Lost = &v1alpha1.LostWrites{Transactions: l.GetTransactions(), Bytes: l.GetBytes(), Uncounted: l.GetUncounted()}
		out.Lost.Span.Duration = time.Duration(l.GetSpanUs()) * time.Microsecond
	}
	if l := m.GetEstimate(); l != nil {
		out.Estimate = &v1alpha1.LossEstimate{Lag: metav1.Duration{Duration: time.Duration(l.GetLagMs()) * time.Millisecond}, Bytes: l.GetBytes()}
	}
	return out
}

// checkMeasurements does the work of checkOperation for SetMeasured.
func checkMeasurements(all []*intentpb.Measurement) error {
	if err := checkBatch("measurements", len(all)); err != nil {
		return err
	}
	for i, m := range all {
		at := fmt.Sprintf("measurements[%d].", i)
		number := func(name string, value, most int64) error {
			if value < 0 || value > most {
				return fmt.Errorf("%s%s %d: must be 0 to %d", at, name, value, most)
			}
			return nil
		}
		lost, estimate := m.GetLost(), m.GetEstimate()
		err := errors.Join(named(at+"switchover", m.GetSwitchover()), checkID(at+"uid", m.GetUid()), named(at+"store", m.GetStore()),
			number("without_writes_us", m.GetWithoutWritesUs(), math.MaxInt64/int64(time.Microsecond)),
			number("lost.transactions", lost.GetTransactions(), math.MaxInt64), number("lost.bytes", lost.GetBytes(), math.MaxInt64),
			number("lost.span_us", lost.GetSpanUs(), math.MaxInt64/int64(time.Microsecond)),
			number("estimate.lag_ms", estimate.GetLagMs(), math.MaxInt64/int64(time.Millisecond)),
			number("estimate.bytes", estimate.GetBytes(), math.MaxInt64))
		switch n := len(lost.GetUncounted()); {
		case err != nil:
			return err
		case n > MaxUncounted:
			return fmt.Errorf("%slost.uncounted of %d bytes: must have at most %d", at, n, MaxUncounted)
		case lost != nil && estimate != nil:
			return fmt.Errorf("%sestimate: must not be set beside lost", at)
		}
	}
	return nil
}

// setMeasured writes measurements into the status of switchovers, also of ended ones. A switchover takes one revision for all its
// measurements, and none if it has them already.
func (e *entry) setMeasured(all []*intentpb.Measurement) field.ErrorList {
	var changed []*Object
	byName := map[string]*Object{}
	for i, m := range all {
		next := byName[m.GetSwitchover()]
		path := field.NewPath("measurements").Index(i)
		if next == nil {
			stored, ok := e.state.get(v1alpha1.KindSwitchover, m.GetSwitchover())
			if !ok {
				return field.ErrorList{notFound(path.Child("switchover"), m.GetSwitchover(), "there is no such switchover")}
			}
			next = copied(stored)
			byName[next.Name], changed = next, append(changed, next)
		}
		if errs := measure(path, next.decoded.(*v1alpha1.Switchover), m); len(errs) > 0 {
			return errs
		}
	}
	for _, next := range changed {
		if stored, _ := e.state.get(next.Kind, next.Name); v1alpha1.StatusEqual(next.decoded, stored.decoded) {
			continue
		}
		next.Value = setStatus(next.Value, &next.decoded.(*v1alpha1.Switchover).Status)
		if len(next.Value) > maxMeasuredObject {
			return field.ErrorList{field.TooLong(field.NewPath("status", "measured"), "", maxMeasuredObject)}
		}
		e.statusUpdates = append(e.statusUpdates, next)
	}
	return nil
}

// measure puts one measurement into a switchover's list, which is sorted by store.
func measure(path *field.Path, s *v1alpha1.Switchover, m *intentpb.Measurement) field.ErrorList {
	switch {
	case string(s.UID) != m.GetUid():
		return mustBe(path.Child("uid"), m.GetUid(), string(s.UID))
	case s.Status.Phase == v1alpha1.PhasePlanned:
		return field.ErrorList{field.Invalid(path.Child("switchover"), s.Name, "must be a switchover that has begun")}
	case !slices.ContainsFunc(s.Status.StorePlan, func(p v1alpha1.PlannedStore) bool { return p.Store == m.GetStore() }):
		return field.ErrorList{field.Invalid(path.Child("store"), m.GetStore(), "must be in the switchover's status.storePlan")}
	}
	at, found := slices.BinarySearchFunc(s.Status.Measured, m.GetStore(), func(have v1alpha1.MeasuredStore, store string) int {
		return cmp.Compare(have.Store, store)
	})
	if found {
		s.Status.Measured[at] = measuredStore(m)
	} else {
		s.Status.Measured = slices.Insert(s.Status.Measured, at, measuredStore(m))
	}
	return nil
}
