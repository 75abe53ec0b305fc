package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

const mostTenants = 100_000

// editors is the group that may write the policies in the namespace of the first Tenant. It is also the name of both.
const editors = "team-0"

// declareTenants creates n Tenants. It waits for their level, so the audit trail is on afterwards.
func (s *pentad) declareTenants(ctx context.Context, n int) error {
	for i := range n {
		name := fmt.Sprintf("team-%d", i)
		tenant := &v1alpha1.Tenant{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.TenantSpec{
			Namespaces: []string{name}, Members: []v1alpha1.Member{{Group: name, Roles: []v1alpha1.Role{v1alpha1.RoleEditor}}},
		}}
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
			_, err := s.apis[s.leader][0].Tenants().Apply(ctx, tenant, metav1.ApplyOptions{FieldManager: "bench"})
			if err == nil {
				break
			}
			if ctx.Err() != nil || time.Now().After(deadline) {
				return fmt.Errorf("create Tenant %s (use -tenants 0 for a build without them): %w", name, err)
			}
		}
	}
	return nil
}

// createsPolicies writes new policies in the namespace of the editors.
func (a *api) createsPolicies(server int) operation {
	return func(ctx context.Context, client, _ int) error {
		name := fmt.Sprintf("made-%d.%s", a.made.Add(1), editors)
		policy := &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.ServicePolicySpec{Service: name}}
		_, err := a.apis[server][client%connections].ServicePolicies().Create(ctx, policy, metav1.CreateOptions{})
		return err
	}
}

// besideBaseline compares servers that have Tenants with servers that have none, and may be of another build.
func (b *bench) besideBaseline(ctx context.Context) error {
	nodes := slices.Min(b.nodes)
	var policies, updates, creates []contender
	for _, side := range []struct {
		name, binary string
		tenants      int
	}{{"baseline", cmp.Or(b.baseline, b.pentad), 0}, {fmt.Sprintf("%d tenants", b.tenants), b.pentad, b.tenants}} {
		b.progress("%s: starting %d servers", side.name, nodes)
		s, err := startPentad(filepath.Join(b.home, side.name), side.binary, nodes, b.certs)
		if err != nil {
			return err
		}
		defer s.stop()
		if err := s.prepare(ctx, slices.Max(b.sizes), side.tenants); err != nil {
			return err
		}
		writer := &s.editor
		if side.tenants == 0 {
			writer = &s.api
		}
		updates = append(updates, contender{side.name + ", update", &s.system, func() operation { return s.updates(s.leader) }})
		policies = append(policies, contender{side.name + ", policy", &s.system, func() operation { return writer.createsPolicies(s.leader) }})
		creates = append(creates, contender{side.name + ", create", &s.system, func() operation { return s.creates(s.leader) }})
	}
	var all []*contest
	for _, pair := range [][]contender{updates, policies, creates} {
		contests, err := b.compete(ctx, fmt.Sprintf("%d nodes", nodes), b.rounds, pair)
		if err != nil {
			return err
		}
		all = append(all, contests...)
	}
	report("Through the API, beside a baseline without Tenants (aim: 0.90 of its throughput)", all)
	return nil
}

// prepare waits for a leader, and creates the clients' objects and the Tenants.
func (s *pentad) prepare(ctx context.Context, size, tenants int) error {
	if err := s.await(ctx); err != nil {
		return err
	}
	if err := s.seed(ctx, s.leader, size); err != nil {
		return err
	}
	return s.declareTenants(ctx, tenants)
}
