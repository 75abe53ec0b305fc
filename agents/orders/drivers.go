package orders

import (
	"context"
	"errors"
	"net"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/webhook"
)

// connect gives a member its keeper or its driver.
func (o *Orders) connect(m *member) (err error) {
	if _, database := m.spec.Driver(); database != nil {
		m.keeper, err = o.newKeeper(m, database.Keeper)
	} else {
		m.driver, err = o.cfg.Driver(m.spec)
	}
	return err
}

// driver creates the driver of a member without a keeper.
func (o *Orders) driver(m v1alpha1.StoreMember) (fence.Driver, error) {
	if m.Webhook == nil {
		return nil, errors.New("the member names no driver that this agent supports: upgrade the agent, or use the driver webhook")
	}
	cfg := webhook.Config{URL: m.Webhook.URL}
	if dial := o.cfg.Dial; dial != nil {
		cfg.Dial = func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) }
	}
	return webhook.New(cfg)
}

// timeoutOf returns how long a call of a member's driver may take.
func timeoutOf(m v1alpha1.StoreMember) time.Duration {
	if _, database := m.Driver(); database != nil {
		return keeperTimeout
	}
	if m.Webhook != nil && m.Webhook.Timeout != nil {
		return m.Webhook.Timeout.Duration
	}
	return fence.DefaultTimeout
}
