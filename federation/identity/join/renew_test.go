package join

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/federation/identity"
)

func TestRenewalsThatKeepFailingKeepTheirPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := joined(t, identity.ID{TrustDomain: "pentad.test", Role: identity.RoleAgent, Name: "k1"})
		source, err := identity.Load(Files(dir))
		check(t, err)
		renewal, err := NewRenewal(dir, source, nil, nil, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		check(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		attempts, last := 0, time.Time{}
		renewal.KeepCopy(func(context.Context) error {
			if pause := time.Since(last); pause < leastRetry {
				t.Errorf("attempt %d follows a pause of %s, want at least %s", attempts, pause, leastRetry)
				cancel()
			}
			if attempts, last = attempts+1, time.Now(); attempts == 100 {
				cancel()
			}
			return errors.New("no space left")
		})
		check(t, renewal.Run(ctx))
	})
}
