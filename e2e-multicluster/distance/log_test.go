//go:build linux && e2e

package distance

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/e2e-multicluster/netns"
)

// backlog lets the server of cc miss 12 Applications of 200 KB, and starts it behind links with a rate. It returns a
// check that the server has caught up.
func (e *estate) backlog(rate int64) (caughtUp func() error) {
	e.kill(server("cc"))
	for i := range 12 {
		e.must(e.apply("aa", fmt.Sprint("app-", i), 200))
	}
	time.Sleep(2 * time.Second) // for the Releases
	want := e.raft("aa", "applied_index")

	e.shape(netns.Link{Rate: rate}, "cc")
	e.start(server("cc"))

	return func() error {
		if got := e.raft("cc", "applied_index"); got < want {
			return fmt.Errorf("it is at index %v of %v", got, want)
		}
		return e.has("cc", "app-11")
	}
}

func TestAVoterCatchesUpOverAThinLinkAndOutlivesTheLeader(t *testing.T) {
	e := newEstate(t, country)
	since := record.Now()
	t.Log("catching up took", e.eventually("cc catches up", 40*time.Second, e.backlog(10_000_000)))

	if !e.leads("aa") {
		t.Fatal("aa has lost the leadership")
	}
	e.kill(server("aa"))
	time.Sleep(8 * time.Second) // permits would expire in this time without a new leader

	e.must(e.touch("cc"))
	e.keptPermits(since, regions...)
}

func TestPermitsAndWritesContinueAfterALargeReleaseWithLoss(t *testing.T) {
	for name, region := range map[string]string{"at the leader": "aa", "forwarded": "cc"} {
		t.Run(name, func(t *testing.T) {
			e := newEstate(t, world)
			since := record.Now()
			e.shape(netns.Link{Loss: 0.02}, regions...)
			time.Sleep(5 * time.Second) // the loss shrinks TCP's windows

			t.Log("the large write returned", e.apply(region, "large", 800))
			t.Log("the next write took", e.eventually("the next write", 30*time.Second, func() error { return e.touch("aa") }))

			e.eventually("all servers have the Application", 90*time.Second, func() error {
				return errors.Join(e.has("aa", "large"), e.has("bb", "large"), e.has("cc", "large"))
			})
			time.Sleep(20 * time.Second) // its Release follows
			e.keptPermits(since, regions...)
		})
	}
}

func TestStatusAndDoctorNameAVoterThatIsBehind(t *testing.T) {
	e := newEstate(t, country)
	since := record.Now()
	caughtUp := e.backlog(500_000)

	says := func(command, text string, fails bool) {
		t.Helper()
		e.eventually(command+" says "+text, 30*time.Second, func() error {
			out, status := e.pentad("aa", command)
			if !strings.Contains(out, text) || fails && status == 0 {
				return fmt.Errorf("exit status %d:\n%s", status, out)
			}
			return nil
		})
	}
	for _, command := range []string{"status", "doctor"} {
		says(command, "cc-1 (answers, but its log is", false)
	}

	// Without bb, commits need cc.
	e.kill(server("bb"))
	for _, command := range []string{"status", "doctor"} {
		says(command, "WRITES WAIT", true)
	}

	e.shape(netns.Link{}, "cc")
	e.start(server("bb"))
	e.eventually("cc catches up", time.Minute, caughtUp)
	says("status", "3 of 3 voters", false)
	e.keptPermits(since, regions...)
}
