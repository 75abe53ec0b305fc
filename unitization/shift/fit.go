package shift

import "pentad.dev/pentad/crds/v1alpha1"

const (
	// margin is the factor by which a step plans for more than the present load, and by which autoscalers are asked for more than the
	// planned load (rule 7). It is also the gap between relief and the steps that undo it, so the two don't alternate.
	margin = 1.1
	// reliefLevel is the fraction of its safe load down to which an overloaded center is relieved, if the others have room.
	reliefLevel = 0.85
	// imbalance is the factor by which a center may exceed the common level while all centers together lack room.
	imbalance = 1.03
)

// Fit returns shares with which no center gets more than it carries, or false if the present shares will do. demand is in calls a second. If
// all centers together lack room, Fit overloads them equally.
func Fit(shares Amounts, demand float64, carries Amounts) (Amounts, bool) {
	total := carries.Sum()
	if total == 0 || demand == 0 {
		return nil, false
	}
	level := max(reliefLevel, demand/total)
	if len(shares.above(carries.times(max(1, level*imbalance)/demand))) == 0 {
		return nil, false
	}
	limits := carries.times(level / demand)
	excess := shares.above(limits)
	return shares.moved(limits.above(shares).shares().times(excess.Sum()), excess), true
}

// back returns the shares that are nearest to the usual ones, without giving a center more than it carries (rule 11). all says that they are
// the usual ones.
func back(shares, usual Amounts, demand float64, carries Amounts) (next Amounts, all bool) {
	gains := usual.above(shares)
	wanted := gains.Sum()
	for center, gain := range gains {
		if demand > 0 {
			gains[center] = min(gain, max(0, carries[center]/demand-shares[center]))
		}
	}
	if wanted-gains.Sum() < 1e-6 {
		return usual, true
	}
	return shares.moved(gains, shares.above(usual)), false
}

// drops has the fraction of the calls that is dropped, by importance. Index 0 is not used.
type drops [v1alpha1.LeastImportant + 1]float64

func dropsOf(dropped []v1alpha1.DroppedShare) (d drops) {
	for _, share := range dropped {
		d[share.Importance] = float64(share.Share) / v1alpha1.WholeShare
	}
	return d
}

// shares returns the drops in the form of the API.
func (d drops) shares() (all []v1alpha1.DroppedShare) {
	for importance, fraction := range d {
		if share := int32(fraction*v1alpha1.WholeShare + 0.5); share > 0 {
			all = append(all, v1alpha1.DroppedShare{Importance: int32(importance), Share: share})
		}
	}
	return all
}

// declaredDrops returns the drops that don't depend on the load.
func declaredDrops(spec v1alpha1.ShiftService) (d drops) {
	for _, part := range spec.Drop {
		d[part.Importance] = float64(part.Percent) / 100
	}
	return d
}

// mix has the fraction of a service's calls with each importance. Index 0 is not used.
type mix [v1alpha1.LeastImportant + 1]float64

func mixOf(spec v1alpha1.ShiftService, s *Service) (m mix) {
	if len(spec.Mix) == 0 {
		m[max(v1alpha1.MostImportant, s.Importance)] = 1
	}
	for _, part := range spec.Mix {
		m[part.Importance] = float64(part.Percent) / 100
	}
	return m
}

// dropped returns the fraction of all calls that is dropped.
func (m mix) dropped(d drops) (fraction float64) {
	for importance := range m {
		fraction += m[importance] * d[importance]
	}
	return fraction
}

// shed adds drops, from the least important calls up, until the rest of a demand fits a total (rule 15).
func (m mix) shed(d drops, demand, total float64, protects func(importance int32) bool) drops {
	for i := int32(v1alpha1.LeastImportant); i >= v1alpha1.MostImportant && !protects(i); i-- {
		if lacking := demand*(1-m.dropped(d)) - total; lacking > 1e-6 && m[i] > 0 {
			d[i] = min(1, d[i]+lacking/(demand*m[i]))
		}
	}
	return d
}
