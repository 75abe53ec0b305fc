package shift

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// leastShare is the share that a center begins with, and keeps at least.
	leastShare = 0.01
	// noShare is the highest share that counts as none. It is above the error of rounding a table.
	noShare      = 0.004
	otherCenters = v1alpha1.OtherCenters
)

// Amounts has a number for each center: a share of all calls, or calls a second.
type Amounts map[string]float64

// sorted yields the centers by name, so that sums are rounded the same way each time.
func (a Amounts) sorted() iter.Seq2[string, float64] {
	return func(yield func(string, float64) bool) {
		for _, center := range slices.Sorted(maps.Keys(a)) {
			if !yield(center, a[center]) {
				return
			}
		}
	}
}

// Sum returns the sum over all centers.
func (a Amounts) Sum() (sum float64) {
	for _, amount := range a.sorted() {
		sum += amount
	}
	return sum
}

// add adds b, multiplied by a factor, and returns a.
func (a Amounts) add(b Amounts, factor float64) Amounts {
	for center, amount := range b {
		a[center] += amount * factor
	}
	return a
}

func (a Amounts) times(factor float64) Amounts { return Amounts{}.add(a, factor) }

// shares returns the amounts as fractions of their sum. It is empty if the sum is 0.
func (a Amounts) shares() Amounts {
	if sum := a.Sum(); sum > 0 {
		return a.times(1 / sum)
	}
	return Amounts{}
}

// above returns by how much a exceeds b, for the centers where it does.
func (a Amounts) above(b Amounts) Amounts {
	more := Amounts{}
	for center, amount := range a {
		if amount-b[center] > 1e-9 {
			more[center] = amount - b[center]
		}
	}
	return more
}

// distance returns the share of all calls that moves from a to b.
func (a Amounts) distance(b Amounts) float64 { return b.above(a).Sum() }

// moved returns the shares after some centers have gained, and the donors have given as much, each in proportion to its amount.
func (a Amounts) moved(gains, donors Amounts) Amounts {
	return a.times(1).add(gains, 1).add(donors.shares(), -gains.Sum())
}

// rounded returns shares in the unit of the API. Their sum is exactly v1alpha1.WholeShare, and none is 0.
func (a Amounts) rounded() map[string]int32 {
	exact, whole := a.shares().times(v1alpha1.WholeShare), map[string]int32{}
	left := int32(v1alpha1.WholeShare)
	for center, share := range exact {
		whole[center] = int32(math.Floor(max(0, share) + 1e-6))
		left -= whole[center]
	}
	byRemainder := slices.SortedFunc(maps.Keys(exact), func(x, y string) int {
		return cmp.Or(cmp.Compare(exact[y]-float64(whole[y]), exact[x]-float64(whole[x])), cmp.Compare(x, y))
	})
	for _, center := range byRemainder[:min(len(byRemainder), int(max(0, left)))] {
		whole[center]++
	}
	maps.DeleteFunc(whole, func(_ string, share int32) bool { return share == 0 })
	if len(whole) == 0 {
		return nil
	}
	return whole
}

// amountsOf is the reverse of rounded.
func amountsOf(shares map[string]int32) Amounts {
	a := Amounts{}
	for center, share := range shares {
		a[center] = float64(share) / v1alpha1.WholeShare
	}
	return a
}

// Table has a row for the callers of each center: the share of their calls that each center gets.
type Table map[string]Amounts

// spread returns where calls arrive that begin in some centers.
func (t Table) spread(begin Amounts) Amounts {
	arrive := Amounts{}
	for from, amount := range begin.sorted() {
		row, ok := t[from]
		if !ok {
			row = t[otherCenters]
		}
		arrive.add(row, amount)
	}
	return arrive
}

// rows returns the table in the form of the API.
func (t Table) rows() (all []v1alpha1.ShiftRow) {
	for _, from := range slices.Sorted(maps.Keys(t)) {
		all = append(all, v1alpha1.ShiftRow{From: from, To: t[from].rounded()})
	}
	return all
}

// tableOf is the reverse of rows. It returns nil if there are no rows.
func tableOf(rows []v1alpha1.ShiftRow) Table {
	if len(rows) == 0 {
		return nil
	}
	t := Table{}
	for _, row := range rows {
		t[row.From] = amountsOf(row.To)
	}
	return t
}
