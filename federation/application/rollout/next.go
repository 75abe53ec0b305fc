package rollout

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/placement"
)

// run is one call of Next.
type run struct {
	World
	watch   *Watch
	app     *v1alpha1.Application
	members []*member
	// status is the next status.
	status *v1alpha1.ApplicationStatus
	// stalled is the reason why a person is needed, or empty.
	stalled string
}

// Next returns the status that follows. If its field releases has grown, the caller must create that Release in the same entry. The caller
// may drop the result, and must never change app. Times must not go back.
func (w *Watch) Next(app *v1alpha1.Application, world World) *v1alpha1.ApplicationStatus {
	r := &run{World: world, watch: w, app: app, members: w.members(app, world), status: app.Status.DeepCopy()}
	w.followWeights(r.members, world)
	if r.status.Incarnation != r.Incarnation || len(Distrusted(r.status)) > 0 {
		r.afterRestore()
		return r.status
	}
	if !r.followSpec() && r.status.Rollout != nil {
		r.advance()
	}
	r.status.Clusters = nil
	for _, m := range r.members {
		if m.Placed || m.has.Run != nil || m.has.Remove && (m.evidence == nil || !m.evidence.Removed) {
			a := r.assign(m)
			a.Provisional = r.Level >= provisionalLevel && releaseOf(a.Run).Number > r.status.LastGood.Number
			r.status.Clusters = append(r.status.Clusters, a)
		}
	}
	r.conclude(r.leave())
	return r.status
}

// Decides reports whether next differs from old in more than its message and conditions.
func Decides(old, next v1alpha1.ApplicationStatus) bool {
	next.Message, next.Conditions = old.Message, old.Conditions
	return !same(old, next)
}

// same compares two values as the API does: an empty list equals none. The first comparison is only faster.
func same[T any](a, b T) bool { return reflect.DeepEqual(a, b) || equality.Semantic.DeepEqual(a, b) }

// followSpec makes the spec's content the newest release, and reports whether that has changed.
func (r *run) followSpec() bool {
	s := r.status
	changed := r.Digest != "" && r.Digest != s.Release.Digest
	if changed && s.Phase == v1alpha1.ApplicationRollingBack && slices.ContainsFunc(r.members, r.ahead) {
		return false // an operator's rollback must reach the Assignments before a new release replaces it
	}
	s.ObservedGeneration = r.app.Generation
	switch {
	case !changed:
	case r.Digest == s.LastGood.Digest:
		s.Release, s.Phase, s.Rollout, s.Failure = s.LastGood, v1alpha1.ApplicationRollingBack, nil, ""
	default:
		s.Releases++
		s.Release = v1alpha1.ReleaseRef{Number: s.Releases, Digest: r.Digest}
		begin(s, r.Now)
	}
	return changed
}

// ahead reports whether a cluster has a newer release than the last good one.
func (r *run) ahead(m *member) bool {
	good := r.status.LastGood.Number
	return good > 0 && releaseOf(m.has.Run).Number > good
}

// leave takes the application out of the clusters that aren't placed any more. It returns what that waits for.
func (r *run) leave() (waits string) {
	s := r.status
	var leaving []string
	running := 0
	for _, m := range r.members {
		if m.has.Run != nil || m.has.Remove {
			running++
			if !m.Placed {
				leaving = append(leaving, m.has.Cluster)
			}
		}
	}
	s.Confirmed = slices.DeleteFunc(s.Confirmed, func(name string) bool { return !slices.Contains(leaving, name) })
	s.Unconfirmed = nil
	if len(leaving) == 0 {
		return ""
	}
	most, _ := r.Withdrawals.Bound(running)
	tooMany := r.Withdrawals.Stopped || len(leaving) > most || len(leaving) == running
	blocked := r.replacementsMissing()
	var waiting, volumes []string
	for _, m := range r.members {
		name := m.has.Cluster
		i := slices.IndexFunc(s.Clusters, func(a v1alpha1.Assignment) bool { return a.Cluster == name })
		switch {
		case m.Placed || i < 0:
		// The question stays open when clusters are added: a mistyped label may have selected them.
		case !m.has.Remove && !slices.Contains(s.Confirmed, name) &&
			(tooMany || len(r.volumesOf(m)) > 0 || slices.Contains(r.app.Status.Unconfirmed, name)):
			s.Unconfirmed = append(s.Unconfirmed, name)
			volumes = append(volumes, r.volumesOf(m)...)
		default:
			if blocked == "" && m.reachable() && m.has.Canary == nil {
				s.Clusters[i] = v1alpha1.Assignment{Cluster: name, Remove: true}
			}
			waiting = append(waiting, name)
			if m.has.Remove && m.evidence != nil && m.evidence.Run != nil {
				waits = name + ": " + problemOf(m.evidence.Run)
				if m.evidence.Run.Health == application.Refused {
					r.stalled = "Refused"
				}
			}
			waits = cmp.Or(waits, blocked, m.doubt)
		}
	}
	switch {
	case len(s.Unconfirmed) > 0:
		r.stalled = "Unconfirmed"
		left := list(s.Unconfirmed)
		if slices.Sort(volumes); len(volumes) > 0 {
			left += ", and with that the data of " + list(slices.Compact(volumes))
		}
		return fmt.Sprintf("the application would leave %s: correct spec.placement or spec.resources, or run %s",
			left, command(r.app, v1alpha1.ApplicationConfirm))
	case len(waiting) > 0:
		return fmt.Sprintf("leaving %s: %s", list(waiting), cmp.Or(waits, "the objects aren't gone yet"))
	}
	return ""
}

// volumesOf returns the objects that keep their data in a cluster. It may name one more than once.
func (r *run) volumesOf(m *member) []string {
	if m.has.Run == nil {
		return nil
	}

	outline := r.Releases.Outline(*m.has.Run)
	running := placement.Staying(slices.Concat(outline.Pinned, outline.DataHolders), *m.has.Run)
	return append(running, placement.VolumesIn(r.status, m.has.Cluster)...)
}

// replacementsMissing says why the placed clusters can't take over yet, or returns an empty string.
func (r *run) replacementsMissing() string {
	for _, m := range r.placed() {
		if r.Problem != "" {
			return r.Problem
		}
		if !r.answered(m) || !ready(m.evidence.Run, m.has.Run) {
			return m.has.Cluster + " must be ready first"
		}
	}
	return ""
}

func (r *run) placed() []*member {
	return slices.DeleteFunc(slices.Clone(r.members), func(m *member) bool { return !m.Placed })
}
