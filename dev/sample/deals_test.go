package sample

import (
	"testing"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/unitization/guard"
)

// The drill relies on this: nothing but the guard stands between the queue and the real store.
func TestACouponReachesTheRealStoreUnlessItsKeyIsReserved(t *testing.T) {
	w := newWorld(t)
	cfg, server := w.units()
	run(t, server)
	store := server.stores[someStore]
	d := &deals{host: host{store: store, shadow: shadowStore{server.journal}}, guarded: server.instances[0].guarded}
	stored := func(user string) bool {
		if d.grant(t.Context(), coupon{order: user, user: user}) != nil {
			return false
		}
		found, err := store.Find(t.Context(), &ledgerpb.FindRequest{Id: user + couponSuffix})
		return err == nil && len(found) == 1
	}
	until(t, "coupon of a real user", func() bool { return stored("980000000001") })
	until(t, "refusal of a test user's coupon", func() bool {
		if stored("990000000001") {
			t.Fatal("the real store has the coupon of a test user")
		}
		return w.told(cfg, record.Refused, guard.MarkMissing) > 0
	})
}
