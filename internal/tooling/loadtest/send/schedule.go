package send

import (
	"math"
	"sort"
	"time"
)

// Schedule says when each request is due, whatever happened to earlier ones.
type Schedule struct {
	Start time.Time
	// Rates has the requests a second of each step, and Hold is the length of a step.
	Rates []float64
	Hold  time.Duration
}

// due returns the time of request n, counted from 0. After the last request, it returns the end of the schedule and false.
func (s Schedule) due(n uint64) (time.Time, bool) {
	left, hold := float64(n), s.Hold.Seconds()
	for i, rate := range s.Rates {
		if left < rate*hold {
			return s.Start.Add(time.Duration(i)*s.Hold + time.Duration(left/rate*float64(time.Second))), true
		}
		left -= rate * hold
	}
	return s.Start.Add(time.Duration(len(s.Rates)) * s.Hold), false
}

// next returns the number of the first request that isn't due before now.
func (s Schedule) next(now time.Time) uint64 {
	return uint64(sort.Search(math.MaxInt, func(n int) bool {
		at, ok := s.due(uint64(n))
		return !ok || !at.Before(now)
	}))
}
