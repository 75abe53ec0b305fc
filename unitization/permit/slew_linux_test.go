//go:build !portable

package permit

import (
	"testing"
	"time"
)

func TestBothClocksAreRead(t *testing.T) {
	mono, raw, ok := readClocks()
	time.Sleep(20 * time.Millisecond)
	monoLater, rawLater, okLater := readClocks()
	const least = 15 * time.Millisecond // a clock may be slewed by a tenth
	if !ok || !okLater || monoLater-mono < least || rawLater-raw < least {
		t.Errorf("in 20 ms one went on by %s, the other by %s, %t %t", monoLater-mono, rawLater-raw, ok, okLater)
	}
}
