//go:build e2e

package postgres_test

import (
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
)

// BenchmarkPlannedMove measures how long no write is acknowledged. The floor is the old primary's own stop and restart in the same moves. As in
// a switchover, an order waits only for the members that it is for.
func BenchmarkPlannedMove(b *testing.B) {
	for acknowledgements, name := range []string{"asynchronous", "synchronous"} {
		b.Run(name, func(b *testing.B) {
			s := conformance.Start(b, create(b, acknowledgements, "a", "b", "c").describe())
			s.Planned = true
			s.Load()
			var pause, floor time.Duration
			var token uint64
			from, to := "a", "b"
			for b.Loop() {
				token += 2 // Open has the token after that of Promote
				s.AwaitWrites(from)
				for _, node := range s.Nodes { // a keeper inspects its member all the time
					node.Database.Inspect(b.Context(), s.Task(node.Name, fence.Order{Action: fence.Open, Member: from, Token: token - 1}))
				}
				s.Node(from).Parts()
				began := time.Now()
				s.Give(fence.Order{Action: fence.CatchUp, Member: to, Token: token, Position: s.Fence(token)}, to)
				promote := fence.Order{Action: fence.Promote, Member: to, Token: token}
				var followers sync.WaitGroup
				for _, name := range []string{from, "c"} {
					followers.Go(func() {
						if err := s.Do(name, promote); err != nil {
							b.Error(err)
						}
					})
				}
				s.Give(promote, to)
				s.Give(fence.Order{Action: fence.Open, Member: to, Token: token + 1}, to)
				followers.Wait()
				s.AwaitWrites(to)
				pause += s.Oracle.LongestPause(began)
				for _, part := range s.Node(from).Parts() {
					if part.Name == "stop" || part.Name == "restart" {
						floor += part.Took
					}
				}
				from, to = to, from
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(pause.Milliseconds())/float64(b.N), "pause-ms")
			b.ReportMetric(float64(floor.Milliseconds())/float64(b.N), "restart-ms")
			b.ReportMetric(float64(pause)/float64(floor), "pause/restart")
		})
	}
}
