package link

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"pentad.dev/pentad/federation/identity"
)

// Promise makes the keeper a follower of sh-a under the token 7.
func (*fakeKeeper) Promise(primary string, token uint64) error {
	if primary != "sh-a" || token != 7 {
		return errors.New("it follows another order")
	}
	return nil
}

func TestOnlyTheKeeperOfThePrimaryGetsAPromise(t *testing.T) {
	r := newRig(t, breakage{})

	for _, c := range []struct {
		role          identity.Role
		name          string
		ping, promise error
	}{
		{identity.RoleWorkload, "store/db.sh-a", nil, nil},
		{identity.RoleWorkload, "store/db.sz-a", nil, ErrRefused},
		{identity.RoleWorkload, "store/db2.sh-a", ErrRefused, ErrRefused},
		{identity.RoleWorkload, "sh-a", ErrRefused, ErrRefused},
		{identity.RoleAgent, "hz-a-vm", ErrRefused, ErrRefused},
	} {
		client := r.client(c.role, c.name, "hz-a")
		ping, promise := client.Promise(t.Context(), 7, true), client.Promise(t.Context(), 7, false)

		if !errors.Is(ping, c.ping) || !errors.Is(promise, c.promise) {
			t.Errorf("%s: got %v and %v, want %v and %v", c.name, ping, promise, c.ping, c.promise)
		}
	}
}

func TestOnlyKeepersOfLevel6LearnOfTheirPeers(t *testing.T) {
	content := sampleContent()
	content.Task.FailoverAfter, content.Task.Members[0].Keeper = 5*time.Second, "db1.example.com:7450"

	if got, want := ForLevel(content.Task, 5), ForLevel(sampleContent().Task, 5); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}

	signed, err := Sign(newAuthority(t, domain).source(identity.RoleServer, "s1"), content)
	check(t, err)
	if got, err := Read(signed); err != nil || !reflect.DeepEqual(got, content) || got.Task.Members[0].Keeper == "" {
		t.Errorf("got %+v and %v, want %+v", got, err, content)
	}
}
