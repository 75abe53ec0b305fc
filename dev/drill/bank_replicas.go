package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/unitization/fence"
)

// strayTransfer is a row that no client has committed. The oracle finds it if any member has it at the end.
const strayTransfer = "INSERT INTO transfers VALUES (-1, 0, 1, 1)"

// writeAtReplicas lets an administrator write at the members that the next switchover would promote. They must be red and take no planned
// move until the administrator has given these writes up.
func (b *bank) writeAtReplicas(ctx context.Context) error {
	target := b.fullPlaces()[0].Center
	if target == b.primary {
		target = b.fullPlaces()[1].Center
	}
	// A PostgreSQL standby takes a write only after a promotion by hand, and until the keeper sees that, it would take the clients' too.
	b.endClients()
	for _, s := range b.stores {
		// The keeper may end the session first. The check must turn red in both cases.
		if err := b.administer(ctx, s.Member(target), b.dialect.stray...); err != nil {
			b.recorder.note(fmt.Sprintf("the write at %s in %s: %v", s.Name, target, err))
		}
	}
	for _, s := range b.stores {
		if err := b.await(ctx, s.Name+" in "+target+" to turn red", func() error { return b.foundStray(ctx, s.Name, target) }); err != nil {
			return err
		}
	}
	if err := b.startClients(ctx); err != nil {
		return err
	}
	if _, err := b.awaitWrites(ctx); err != nil {
		return err
	}
	if err := b.expectRefusedMove(ctx); err != nil {
		return err
	}
	for _, s := range b.stores {
		if err := b.giveUpWrites(s.Member(target)); err != nil {
			return err
		}
	}
	if err := b.restartAll(ctx); err != nil {
		return err
	}
	if err := b.moveDespite(ctx, "replicas-repaired", "the new primaries had just given up their own writes"); err != nil {
		return err
	}
	return b.awaitWhole(ctx)
}

// foundStray returns nil if a member is closed, and red because of its own writes.
func (b *bank) foundStray(ctx context.Context, store, center string) error {
	state, err := b.client.StoreState(ctx, store)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(state.Checks, func(c answers.StoreCheck) bool {
		return c.Name == b.dialect.strayCheck && c.Member == center && c.Light == answers.Red
	}) {
		return fmt.Errorf("its check %s is not red", b.dialect.strayCheck)
	}
	for _, m := range state.Members {
		if m.Center == center && m.State != answers.MemberClosed {
			return fmt.Errorf("it is %s", m.State)
		}
	}
	return nil
}

// expectRefusedMove expects that the API refuses to approve a planned switchover, and names the check.
func (b *bank) expectRefusedMove(ctx context.Context) error {
	api := b.client.Switchovers()
	s, err := api.Create(ctx, &v1alpha1.Switchover{
		ObjectMeta: metav1.ObjectMeta{Name: "refused"}, Spec: b.leaving(v1alpha1.SwitchoverPlanned),
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	_, refusal := api.Approve(ctx, s.Name, s.Status.PlanHash)
	if refusal == nil {
		return errors.New("a planned switchover to members with writes of their own was approved")
	}
	b.recorder.expect("a planned move to these members is refused", strings.Contains(refusal.Error(), b.dialect.strayCheck), refusal.Error())
	return api.Delete(ctx, s.Name, metav1.DeleteOptions{})
}

// giveUpWrites follows the remedy of the red check. A member that was promoted by hand may then rewind, and an errant one needs a new copy.
func (b *bank) giveUpWrites(m dev.BankMember) error {
	if b.dialect.strayCheck != fence.CheckErrant {
		return os.WriteFile(filepath.Join(m.KeeperDir, "resolved"), nil, 0o644)
	}
	b.site.Supervisor().Stop(m.Keeper)
	entries, err := os.ReadDir(m.DataDir)
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(m.DataDir, entry.Name())))
	}
	return err
}
