package store

import (
	"bytes"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
)

func TestASwitchoverIsShownAsAWaterfall(t *testing.T) {
	const want = `
store accounts, hz-a -> sh-a:
  without writes: 2s, from the database's log
  from the freeze until it opened: 1.5s; writes waited for #, and - ran beside that
  servers        500ms  |##########                    |  commit the order Fence
  keeper sh-a    200ms  |          ####                |  Fence: detach 200ms
  keeper sh-a    800ms  |              ################|  Open: promote 700ms, token 100ms
  keeper sz-a       1s  |                    --------->|  Follow: reload 50ms
`
	const ms = time.Millisecond
	move := afterADisaster().Moves[0]
	move.Loss = nil
	move.Waterfall = []answers.StoreSpan{
		{Process: answers.ProcessServers, Does: "commit the order Fence", Took: 500 * ms},
		{Process: answers.ProcessKeeper, Member: "sh-a", Does: "Fence", Start: 500 * ms, Took: 200 * ms},
		{Process: answers.ProcessKeeper, Member: "sh-a", Does: "Open", Start: 700 * ms, Took: 800 * ms},
		{Process: answers.ProcessKeeper, Member: "sz-a", Does: "Follow", Start: 1000 * ms, Took: 1000 * ms, Beside: true},
	}

	var got bytes.Buffer
	WriteMeasured(&got, []answers.StoreMove{move})
	if got.String() != want {
		t.Errorf("got%swant%s", &got, want)
	}
}
