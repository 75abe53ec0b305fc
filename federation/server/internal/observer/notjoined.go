package observer

import (
	"fmt"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// joinPatience is how long an agent may take to use its token before the status reports it. Its image must be pulled first.
const joinPatience = 2 * time.Minute

// notJoined explains why the agent of a Kubernetes cluster has no certificate yet. It returns "" for other clusters, and while it is
// too early to tell.
func (s *Observer) notJoined(cluster *v1alpha1.Cluster, now time.Time) string {
	agent := string(identity.RoleAgent) + "/" + cluster.Name
	if cluster.Spec.Type != v1alpha1.ClusterKubernetes || s.Machine.Certified(agent, now) {
		return ""
	}
	var last *intentpb.Invitation
	for _, i := range s.Machine.Invitations() { // the last to expire comes last
		if i.GetIdentity() == agent {
			last = i
		}
	}
	return explainToken(cluster, last, now)
}

// explainToken explains why the last token of a cluster's agent, or nil, has led to no certificate. The age of a token is that of one
// with the longest validity, as `pentad cluster join` makes it.
func explainToken(cluster *v1alpha1.Cluster, last *intentpb.Invitation, now time.Time) string {
	again := fmt.Sprintf("`pentad cluster join %s --center %s` makes a new one", cluster.Name, cluster.Spec.Center)
	expires := time.UnixMilli(last.GetExpiresAtUnixMs())
	age := now.Sub(expires.Add(-intent.MaxInvitationLife))
	switch {
	case cluster.Spec.ServiceAccounts != nil && now.Sub(cluster.CreationTimestamp.Time) > joinPatience:
		return "its agent has no certificate: in that cluster, `kubectl -n pentad-system describe pods` and " +
			"`kubectl -n pentad-system logs -l app.kubernetes.io/name=pentad-agent` show why"
	case last == nil && now.Sub(cluster.CreationTimestamp.Time) > joinPatience:
		return "its agent has neither a certificate nor a token: " + again
	case last == nil:
		return ""
	case !expires.After(now):
		return fmt.Sprintf("the token of its agent expired at %s without being used: %s", expires.UTC().Format(time.RFC3339), again)
	case age > joinPatience:
		return fmt.Sprintf("the token of its agent is still unused after %s: in that cluster, `kubectl -n pentad-system describe pods` shows why, "+
			"for example an image that can't be pulled, and `kubectl -n pentad-system logs -l app.kubernetes.io/name=pentad-agent` whether a port is blocked",
			age.Round(time.Minute))
	}
	return ""
}
