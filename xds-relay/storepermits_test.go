package relay

import (
	"testing"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

func TestAMemberGetsPermitsOnlyForItsOwnStore(t *testing.T) {
	for _, c := range []struct {
		caller string
		stores []string
		want   bool
	}{
		{"store/orders.hz-a", []string{"orders"}, true},
		{"store/orders.hz-a", []string{"users"}, false},
		{"store/orders.hz-a", []string{"orders", "users"}, false},
		{"store/orders.hz-a", nil, false},
		{"store/orders.sh-a", []string{"orders"}, false},
		{"cell/orders.hz-a", []string{"orders"}, false},
	} {
		err := memberMayHold(identity.ID{Role: identity.RoleWorkload, Name: c.caller}, "hz-a", &permitpb.Open{Stores: c.stores})
		if (err == nil) != c.want {
			t.Errorf("%s requests %q: got %v", c.caller, c.stores, err)
		}
	}
}
