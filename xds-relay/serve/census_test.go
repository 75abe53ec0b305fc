package serve

import (
	"testing"
	"time"
)

func TestTheCensusCountsAClientAsBehindUntilItAnswers(t *testing.T) {
	r := startRelay(t, newLog(t, text(t, ClusterType, "a", "1")), "", nil)
	probe, s := openStream(t, r.dial()), openStream(t, r.dial())
	probe.ask("probe", EndpointType, "", "", "a")
	probe.receive()
	s.ask("one", ClusterType, "", "", "a")
	for _, next := range []string{"2", "3"} {
		answer, flushed := s.receive(), r.server.Flush()
		if got := r.server.Census(flushed); len(got.DataPlanes) != 1 || got.Behind != 1 {
			t.Fatalf("before the answer: got %+v, want one data plane that is behind", got)
		}
		s.ask("one", ClusterType, answer.GetVersionInfo(), answer.GetNonce(), "a")
		for end := time.Now().Add(time.Minute); r.server.Census(flushed).Behind > 0; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the client is still behind after its answer")
			}
		}
		r.commit(text(t, ClusterType, "a", next))
		if r.server.Flush(); r.server.Census(flushed).Behind > 0 {
			t.Fatal("a later change counts against an earlier time")
		}
	}
}
