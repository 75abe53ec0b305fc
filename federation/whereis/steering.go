package whereis

import (
	"math"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
)

// steering returns the weights and drops of a shift as percentages, or nil without a shift.
func steering(s *catalog.Shift) *answers.Steering {
	if s == nil {
		return nil
	}
	percent := func(part, whole float64) float64 { return math.Round(part/whole*model.WholeShare) / 100 }
	out := &answers.Steering{Shift: s.Name, Rows: map[string]map[string]float64{}, Drops: map[int32]float64{}}
	for from, row := range s.Table {
		var sum float64
		for _, weight := range row {
			sum += float64(weight)
		}
		out.Rows[from] = map[string]float64{}
		for to, weight := range row {
			out.Rows[from][to] = percent(float64(weight), sum)
		}
	}
	for importance, share := range s.Drops {
		out.Drops[importance] = percent(float64(share), model.WholeShare)
	}
	return out
}
