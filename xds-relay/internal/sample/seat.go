// Package sample divides the endpoints of a large ClusterLoadAssignment among callers. The renderer marks such an assignment, and the
// xDS server cuts a sample from it for each stream. The package is pure. DESIGN.md says when the load is even.
package sample

// Seat is a caller's position in its group. The callers of a group together have every endpoint equally often.
type Seat struct{ Index, Of int }

// SeatOf returns the seat of caller i of n, in groups of the given size. The last group also takes the callers that are left over. So
// a caller that is added or removed at the end changes only the seats of the last groups.
func SeatOf(i, n, size int) Seat {
	last := max(0, n/size-1) * size
	if i < last {
		return Seat{i % size, size}
	}
	return Seat{i - last, n - last}
}

// GroupSize returns the size of groups for an assignment. present is the size so far, or 0. It is kept if possible, because callers
// replace their connections when it changes.
func (a *Assignment) GroupSize(present int) int {
	if present >= a.callers && present <= 2*a.callers {
		return present
	}
	return a.callers + a.callers/4
}

// minEndpoints is the least that a caller gets of a locality that has so many. It keeps callers from depending on a few instances.
// Samples of a locality differ by one endpoint, so it also limits the difference in load to 5 %.
const minEndpoints = 20

// window returns the seat's part of a locality with n endpoints. It may wrap around the end. In a small locality, it also covers the
// parts of the next seats.
func (s Seat) window(n int) (first, count int) {
	if n <= minEndpoints {
		return 0, n
	}
	seats := (minEndpoints*s.Of + n - 1) / n
	first = s.Index * n / s.Of
	return first, (s.Index+seats)*n/s.Of - first
}
