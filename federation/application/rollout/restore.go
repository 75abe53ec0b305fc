package rollout

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// NoIncarnation is the incarnation of orders that every agent ignores.
	NoIncarnation = "none"
	// allTrusted is a condition that is False or absent. While it exists, status.unconfirmed names the clusters that haven't reported their restored orders.
	allTrusted = "AllTrusted"
	// reasonRestored is the reason of all conditions until every cluster's order is trusted.
	reasonRestored = "Restored"
)

// Distrusted returns the clusters whose agents must ignore their orders, whatever status.incarnation says.
func Distrusted(s *v1alpha1.ApplicationStatus) []string {
	if meta.IsStatusConditionFalse(s.Conditions, allTrusted) {
		return s.Unconfirmed
	}
	return nil
}

// Unscaled says what to do if a restore keeps a cluster from getting new orders. Otherwise it returns an empty string.
func Unscaled(app *v1alpha1.Application, cluster string) string {
	c, some := meta.FindStatusCondition(app.Status.Conditions, Stalled), Distrusted(&app.Status)
	if c == nil || c.Reason != reasonRestored || len(some) > 0 && !slices.Contains(some, cluster) && assignmentOf(&app.Status, cluster).Run != nil {
		return ""
	}
	return "NOT SCALED since the restore: " + remedy(app)
}

func remedy(app *v1alpha1.Application) string {
	return "apply the current Application, then run " + command(app, v1alpha1.ApplicationConfirm)
}

// endDistrust empties the list that Distrusted returns.
func endDistrust(s *v1alpha1.ApplicationStatus) {
	if meta.RemoveStatusCondition(&s.Conditions, allTrusted) {
		s.Unconfirmed = nil
	}
}

// afterRestore replaces the usual step until the orders of all clusters are trusted.
func (r *run) afterRestore() {
	s := r.status
	first, before := s.Incarnation != r.Incarnation, Distrusted(s)
	endDistrust(s)
	if r.Digest != s.Release.Digest || first && !r.unchangedSinceBackup() {
		r.awaitTrust()
		return
	}
	s.Incarnation, s.ObservedGeneration, s.Unconfirmed, s.Confirmed, s.Clusters = r.Incarnation, r.app.Generation, nil, nil, nil
	for _, m := range r.members {
		a := m.has
		switch {
		case a.Run == nil:
			continue
		case !first && !slices.Contains(before, a.Cluster):
			a = r.assign(m)
		case m.evidence == nil:
			s.Unconfirmed = append(s.Unconfirmed, a.Cluster)
		}
		s.Clusters = append(s.Clusters, a)
	}
	if len(s.Unconfirmed) == 0 {
		s.Message = "all clusters have reported the restored orders"
		setConditions(r.app, s, summary{ready: metav1.ConditionUnknown, reason: "Trusted"}, r.Now)
		return
	}
	s.Message = fmt.Sprintf("the estate was restored from a backup: no order goes to %s, which may run something newer, and the other clusters "+
		"are only scaled: wait for a report of the restored order, or %s", list(s.Unconfirmed), remedy(r.app))
	setConditions(r.app, s, summary{ready: metav1.ConditionUnknown, reason: reasonRestored, stalled: true}, r.Now)
	c := *meta.FindStatusCondition(s.Conditions, Stalled)
	c.Type, c.Status, c.Message = allTrusted, metav1.ConditionFalse, "the clusters in status.unconfirmed ignore their orders"
	s.Conditions = append(s.Conditions, c)
}

// unchangedSinceBackup reports whether some clusters follow the restored orders already, and all others are absent.
func (r *run) unchangedSinceBackup() bool {
	return r.status.Phase == v1alpha1.ApplicationRolledOut &&
		slices.ContainsFunc(r.members, func(m *member) bool { return m.evidence != nil }) &&
		!slices.ContainsFunc(r.members, func(m *member) bool { return !m.Placed || m.has.Run == nil || m.evidence == nil && !m.absent })
}

// awaitTrust holds a restored application. If an operator brings the spec up to date, it forgets the restored Assignments and verdicts, so
// that no cluster passes through an old release after the confirmation.
func (r *run) awaitTrust() {
	s := r.status
	if s.Incarnation == r.Incarnation { // it was partly trusted
		s.Incarnation = NoIncarnation
	}
	if r.Digest != "" && r.Digest != s.Release.Digest {
		s.LastGood, s.PreviousGood = v1alpha1.ReleaseRef{}, v1alpha1.ReleaseRef{}
		for i, a := range s.Clusters {
			s.Clusters[i] = v1alpha1.Assignment{Cluster: a.Cluster}
		}
	}
	r.followSpec()
	s.Unconfirmed, s.Confirmed = nil, nil
	s.Message = "the estate was restored from a backup, so the clusters keep what they run, and aren't scaled: " + remedy(r.app)
	setConditions(r.app, s, summary{ready: metav1.ConditionUnknown, reason: reasonRestored, stalled: true}, r.Now)
}
