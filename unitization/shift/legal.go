package shift

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// The functions in this file run in the replicated state machine. They use no floating point, so all replicas get the same result.

// Hash identifies a spec and the shards that it moves. It has 32 hexadecimal digits.
func Hash(spec *v1alpha1.TrafficShiftSpec, plan []v1alpha1.PlannedMove) string {
	return HashWithStores(spec, plan, nil)
}

// HashWithStores is like Hash, and also covers the primaries that move. Without any, it equals Hash.
func HashWithStores(spec *v1alpha1.TrafficShiftSpec, plan []v1alpha1.PlannedMove, stores []v1alpha1.PlannedStore) string {
	h := sha256.New()
	for _, p := range stores {
		fmt.Fprintf(h, "%q from %q to %q\n", p.Store, p.Primary, p.ToPrimary)
	}
	_ = json.NewEncoder(h).Encode([]any{spec, append([]v1alpha1.PlannedMove{}, plan...)}) // these types can always be encoded
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// follows has the phases that the leader may change each phase to.
var follows = map[v1alpha1.ShiftPhase][]v1alpha1.ShiftPhase{
	v1alpha1.ShiftPlanned:    {v1alpha1.ShiftMissed},
	v1alpha1.ShiftScheduled:  {v1alpha1.ShiftScheduled, v1alpha1.ShiftPreparing, v1alpha1.ShiftMissed},
	v1alpha1.ShiftPreparing:  {v1alpha1.ShiftPreparing, v1alpha1.ShiftRamping, v1alpha1.ShiftInForce, v1alpha1.ShiftRolledBack, v1alpha1.ShiftReturning},
	v1alpha1.ShiftRamping:    {v1alpha1.ShiftRamping, v1alpha1.ShiftInForce, v1alpha1.ShiftRolledBack, v1alpha1.ShiftReturning},
	v1alpha1.ShiftInForce:    {v1alpha1.ShiftInForce, v1alpha1.ShiftRamping, v1alpha1.ShiftRolledBack, v1alpha1.ShiftReturning},
	v1alpha1.ShiftRolledBack: {v1alpha1.ShiftRolledBack, v1alpha1.ShiftReturning},
	v1alpha1.ShiftReturning:  {v1alpha1.ShiftReturning, v1alpha1.ShiftDone},
}

// Legal returns an error if the leader may not replace a shift's state with next, at a time on its clock.
func Legal(o *v1alpha1.TrafficShift, next *v1alpha1.ShiftState, at time.Time) error {
	now := &o.Status.ShiftState
	begins, starts := !now.Phase.Running() && next.Phase.Running(), next.Shards.Switchover != "" && next.Shards.Switchover != now.Shards.Switchover
	switch {
	case !slices.Contains(follows[now.Phase], next.Phase):
		return fmt.Errorf("phase %q can't follow %s", next.Phase, now.Phase)
	case begins && (at.Before(o.Starts()) || TooLate(o, at)):
		return fmt.Errorf("the shift can't begin at %s", at.Format(time.RFC3339))
	case len(next.Message) > maxMessage || next.Forced != now.Forced:
		return errors.New("the message is too long, or forced has changed")
	case !next.Phase.Running() && (len(next.Services) > 0 || steers(now) || now.Shards.Moved != "" || now.Shards.Switchover != ""):
		return fmt.Errorf("in phase %s, everything must be back", next.Phase)
	case !next.Phase.Running() && !next.Forced && len(now.Joined)+len(next.Joined) > 0:
		return fmt.Errorf("in phase %s, the elastic members must be retired", next.Phase)
	case starts && !slices.Equal(now.Joined, next.Joined):
		return errors.New("no member can join or retire in the step that begins a switchover")
	case (begins || next.Forced) && steers(next):
		return errors.New("there can be no weights or drops at the start, or after an end by force")
	case starts && (now.Shards.Switchover != "" || next.Phase != phaseOfMove(now)):
		return fmt.Errorf("the shards can't move in phase %s", next.Phase)
	}
	for i, s := range next.Services {
		if i > 0 && next.Services[i-1].Name >= s.Name {
			return errors.New("the services must be sorted by name")
		}
		if err := legalService(&o.Spec, s); err != nil {
			return fmt.Errorf("service %s: %w", s.Name, err)
		}
	}
	return nil
}

// phaseOfMove returns the only phase in which the next switchover may begin.
func phaseOfMove(s *v1alpha1.ShiftState) v1alpha1.ShiftPhase {
	if s.Shards.Moved != "" {
		return v1alpha1.ShiftReturning
	}
	return v1alpha1.ShiftPreparing
}

// steers reports whether a state has any table or drop.
func steers(s *v1alpha1.ShiftState) bool {
	return slices.ContainsFunc(s.Services, func(s v1alpha1.ShiftedService) bool { return len(s.Table)+len(s.Dropped) > 0 })
}

func legalService(spec *v1alpha1.TrafficShiftSpec, s v1alpha1.ShiftedService) error {
	declared, steered := spec.Service(s.Name)
	if !steered && len(s.Table)+len(s.Dropped) > 0 {
		return errors.New("is not in spec.services, so it can have no table or drops")
	}
	for _, row := range s.Table {
		var sum int64
		for center, share := range row.To {
			if sum += int64(share); share < 1 {
				return fmt.Errorf("the share of %s in the row for %s must be above 0", center, row.From)
			}
		}
		if sum != v1alpha1.WholeShare {
			return fmt.Errorf("the row for %s must sum to %d", row.From, v1alpha1.WholeShare)
		}
	}
	for _, d := range s.Dropped {
		most := int32(v1alpha1.WholeShare)
		if declared.Protects(d.Importance) {
			most = 0
			for _, part := range declared.Drop {
				if part.Importance == d.Importance {
					most = part.Percent * (v1alpha1.WholeShare / 100)
				}
			}
		}
		if d.Importance < v1alpha1.MostImportant || d.Importance > v1alpha1.LeastImportant || d.Share < 1 || d.Share > most {
			return fmt.Errorf("a share of %d can't be dropped of importance %d", d.Share, d.Importance)
		}
	}
	if slices.ContainsFunc(s.Planned, func(p v1alpha1.PlannedLoad) bool { return p.CallsPerSecond < 0 || p.Clusters < 1 }) {
		return errors.New("a planned load must be at least 0, for at least one cluster")
	}
	return nil
}

// Order is a decision of an operator about an approved shift.
type Order struct {
	// Action is v1alpha1.ShiftRollback, ShiftResume or ShiftEnd.
	Action     string
	By, Reason string
	Force      bool
}

// Decide returns the state after an order. It returns nil if the order changes nothing, so an order may be repeated.
func Decide(o *v1alpha1.TrafficShift, order Order) (*v1alpha1.ShiftState, error) {
	s := o.Status.ShiftState.DeepCopy()
	was, removes := s.Phase, order.Force && slices.ContainsFunc(s.Services, func(s v1alpha1.ShiftedService) bool { return len(s.Table) > 0 })
	var did string
	switch ramps := was.Running() && was != v1alpha1.ShiftRolledBack && was != v1alpha1.ShiftReturning; {
	case order.Action == v1alpha1.ShiftResume && was == v1alpha1.ShiftRolledBack:
		s.Phase, s.Shards.Failed, did, removes = v1alpha1.ShiftPreparing, 0, "resumed", false
	case order.Action == v1alpha1.ShiftRollback && (ramps || was == v1alpha1.ShiftRolledBack && removes):
		s.Phase, did = v1alpha1.ShiftRolledBack, "rolled back"
	case order.Action == v1alpha1.ShiftEnd && (was == v1alpha1.ShiftPlanned || was == v1alpha1.ShiftScheduled):
		s.Phase, did = v1alpha1.ShiftDone, "ended before its start"
	case order.Action == v1alpha1.ShiftEnd && was.Running() && order.Force && !s.Forced:
		s.Phase, s.Forced, s.Shards.Moved, s.Shards.Switchover, did, removes = v1alpha1.ShiftReturning, true, "", "", "ended by force", true
	case order.Action == v1alpha1.ShiftEnd && was.Running() && was != v1alpha1.ShiftReturning:
		s.Phase, did = v1alpha1.ShiftReturning, "ended"
	case order.Action == v1alpha1.ShiftEnd, order.Action == v1alpha1.ShiftResume && ramps,
		order.Action == v1alpha1.ShiftRollback && was == v1alpha1.ShiftRolledBack:
		return nil, nil
	default:
		return nil, fmt.Errorf("%s needs a shift that has begun and has not reached its end", order.Action)
	}
	for i := range s.Services {
		if removes {
			s.Services[i].Shares, s.Services[i].Table = nil, nil
		}
		if s.Forced {
			s.Services[i].Dropped = nil
		}
	}
	if removes {
		s.Step++
	}
	s.Message = Shorten(fmt.Sprintf("%s by %s: %s", did, cmp.Or(order.By, "an operator"), cmp.Or(order.Reason, "no reason was given")))
	return s, nil
}
