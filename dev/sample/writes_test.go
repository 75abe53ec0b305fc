package sample

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/dev/sample/record"
)

func TestClientsWriteToAShardAtEvenIntervalsWheneverTheyStart(t *testing.T) {
	const clients, round = 5, 2500 * time.Millisecond
	random := rand.New(rand.NewPCG(1, 2))
	for _, shards := range []int{1, 3, 100} {
		var times []time.Duration // within a round, when each client writes to shard 0
		for i := range clients {
			w := writes{Writes: Writes{Shards: shards, Rate: 1 / round.Seconds(), First: float64(shards*i) / clients}}
			start := time.Duration(random.Int64N(int64(1000 * time.Hour)))
			wait, shard := w.nextTurn(record.Time(start))
			turn := round / time.Duration(shards)
			times = append(times, (start+wait+time.Duration(shards-shard)*turn)%round)
		}
		slices.Sort(times)
		for i := 1; i < clients; i++ {
			if gap := times[i] - times[i-1]; (gap - round/clients).Abs() > time.Millisecond {
				t.Errorf("%d shards: writes at %v, want one in every %v", shards, times, round/clients)
				break
			}
		}
	}
}
