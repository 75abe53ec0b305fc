package apply

import (
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

// An adoption with IfSame leaves the fields that the release doesn't declare.
func TestClaimsAreRetainedIfOnlyTheClusterHasThePolicyDelete(t *testing.T) {
	const declared = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 1}}`
	live := with(declared, "replicas: 1", "replicas: 3, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}")

	for name, c := range map[string]struct {
		action, want action
		autoscaler   string
		policy       string
	}{
		"fewer replicas":       {action: change, want: change, policy: "Retain"},
		"a lowered autoscaler": {autoscaler: `{spec: {maxReplicas: 1}}`, want: guard, policy: "Retain"},
		"no change":            {},
		"the adoption":         {action: adopt, want: adopt},
	} {
		p := &pass{order: application.Order{Adopt: v1alpha1.AdoptIfSame}}
		p.order.Run = &v1alpha1.Variant{}

		o := objectOf(parse(t, declared))
		o.wanted = o.declared
		o.live = parse(t, live)
		o.action = c.action
		if c.autoscaler != "" {
			o.autoscaler = parse(t, c.autoscaler)
		}

		p.guardClaims(o)
		body := o.wanted.DeepCopy()
		p.retainClaims(o, body)

		if got := text(body, "spec", claimPolicy, "whenScaled"); got != c.policy || o.action != c.want {
			t.Errorf("%s: got the action %q with the policy %q, want %q with %q", name, o.action, got, c.want, c.policy)
		}
	}
}
