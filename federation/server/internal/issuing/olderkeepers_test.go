package issuing

import (
	"testing"
	"time"

	"pentad.dev/pentad/unitization/keeper/keeperpb"
	"pentad.dev/pentad/unitization/permit"
)

func TestEachStartOfAnOlderKeeperMayHideAPromise(t *testing.T) {
	var older olderKeepers

	for _, c := range []struct {
		at    time.Duration
		nonce string
		want  bool
	}{
		{time.Second, "first", true},
		{6 * time.Second, "first", true},
		{7 * time.Second, "first", false},
		{8 * time.Second, "second", true},
	} {
		left := older.promisesLeft(&keeperpb.SignRequest{Store: "db", Member: "a", Nonce: []byte(c.nonce)}, permit.InstantAt(c.at, 0))
		if got := left > 0; got != c.want {
			t.Errorf("at %s, the fence waits: got %t, want %t", c.at, got, c.want)
		}
	}
}
