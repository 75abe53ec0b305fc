package stores

import "pentad.dev/pentad/unitization/fence"

// SeenWriting reports whether standbys show that the primary takes writes: as many as a commit needs follow it, and
// have just seen it open. Their promises keep it open while nothing is heard from its own center (STORE-58).
func SeenWriting(e Evidence) bool {
	witnesses := checker{Evidence: e}.centers(func(m Member) bool {
		return m.Center != e.Store.Status.Primary && m.seesPrimaryOpen() && !isRed(m.Findings, fence.CheckRole)
	})
	return len(witnesses) >= max(1, e.Store.Spec.AcknowledgementsNeeded())
}
