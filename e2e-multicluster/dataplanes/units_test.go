//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"log/slog"

	"google.golang.org/grpc/codes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/permit/stream"
)

// shardedService has units. Its instances have no guards, so only a data plane can refuse a call.
const shardedService = "accounts.shop"

// refusedCall is the outcome of a call that a route refuses.
var refusedCall = codes.FailedPrecondition.String()

// manyReads are so many that routes match them by a regular expression. No caller of shardedService uses them.
var manyReads = []string{"/shop.Orders/get", "/shop.Orders/list", "/shop.Orders/creat", "/shop.Catalog/*", "/grpc.health.v1.Health/Chec"}

// declareUnits starts shardedService: rz01 owns the shards 0 to 4, and rz02 those from 5 to 9. An instance has the name of its unit.
func (e *estate) declareUnits(others ...v1alpha1.ServiceBinding) {
	e.Helper()
	spec := v1alpha1.UnitizationSpec{
		Shards: 10, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyLastDigits}, Guard: true,
		Services: append(others, v1alpha1.ServiceBinding{Name: shardedService, Reads: manyReads}),
		// A freeze ends with the permits at the latest. Relays acknowledge none for as long after their start.
		Permit: v1alpha1.PermitTerms{Duration: &metav1.Duration{Duration: patience / 2}},
	}
	e.units = map[string]*instance{}
	for i := range int32(2) {
		name := fmt.Sprintf("rz%02d", i+1)
		spec.Units = append(spec.Units, v1alpha1.Unit{
			Name: name, Shards: []v1alpha1.ShardRange{{From: 5 * i, To: 5*i + 4}}, Cells: []v1alpha1.Cell{{Center: center}},
		})
		e.units[name] = newInstance(e.T, name)
	}
	_, err := e.operator.Unitizations().Create(e.ctx, &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: spec}, metav1.CreateOptions{})
	e.must(err)
	e.register()
}

// moveShard moves one of the shards 1 to 4 to rz02 by a switchover, and checks each data plane before, during and after the freeze.
func (e *estate) moveShard(number int32) {
	e.Helper()
	shard := fmt.Sprint(number)
	e.expect(shardedService, shard, "rz01")
	finish := e.beginWrite(shard)
	made, err := e.operator.Switchovers().Create(e.ctx, &v1alpha1.Switchover{
		ObjectMeta: metav1.ObjectMeta{Name: "shard-" + shard},
		Spec: v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, Moves: []v1alpha1.Move{{
			Unitization: "users", Unit: "rz01", Shards: []v1alpha1.ShardRange{{From: number, To: number}}, ToUnit: "rz02", ToCenters: []string{center},
		}}},
	}, metav1.CreateOptions{})
	e.must(err)
	until(e.T, "the switchover is approved", func() error { // not before the previous one is done
		_, err := e.operator.Switchovers().Approve(e.ctx, made.Name, made.Status.PlanHash)
		return err
	})
	e.expect(shardedService, shard, refusedCall)
	e.expect(shardedService, "0", "rz01")
	finish()
	e.expect(shardedService, shard, "rz02")
}

// beginWrite lets a guard of rz01 admit a write. A freeze of the shard lasts until the write is finished.
func (e *estate) beginWrite(shard string) (finish func()) {
	e.Helper()
	const cell = "rz01." + center
	own, err := identity.Load(e.issueWorkload("cell/" + cell))
	e.must(err)
	g, err := guard.New(guard.Config{
		Name: "writer-" + shard, Cells: []string{cell}, Service: shardedService, Center: center, Log: slog.New(slog.DiscardHandler),
		Relays: []stream.Peer{{Name: "first", Address: e.site.Relays(center)[0], TLS: own.Client(identity.RoleRelay)}},
	})
	e.must(err)
	e.calling.Go(func() { _ = g.Run(e.ctx) })
	var write guard.Decision
	until(e.T, "the guard admits a write", func() error {
		if write = g.Check("/shop.Accounts/Pay", []string{shard}); write.Reason != "" {
			return write.Refusal()
		}
		return nil
	})
	return write.Release
}
