package status

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/server"
)

func TestStatusSaysWhoPausedTheControllers(t *testing.T) {
	at := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	paused := func(by string, since time.Time) func(*server.Status) {
		return func(s *server.Status) { s.Paused = &v1alpha1.Pause{By: by, Since: since} }
	}
	var out bytes.Buffer
	writeNotices(&out, []page{seen("a", "follower", "b", paused("alice", at)), seen("b", "leader", "b", paused("bob", at.Add(time.Hour)))})
	if want := "paused by bob since 2026-01-31T13:00:00Z, until 2026-02-01T13:00:00Z"; !strings.Contains(out.String(), want) {
		t.Errorf("%q, want %q", out.String(), want)
	}
	out.Reset()
	if writeNotices(&out, []page{seen("a", "leader", "a")}); out.Len() != 0 {
		t.Errorf("without a pause it says %q", out.String())
	}
}

func TestStatusSaysWhatKeepsTheLevelDown(t *testing.T) {
	behind := func(n int) func(*server.Status) {
		return func(s *server.Status) {
			s.Level, s.Knows = 3, 4
			for i := range n {
				s.BelowLevel = append(s.BelowLevel, fmt.Sprintf("relay r%d: upgrade it", i))
			}
		}
	}
	var out bytes.Buffer
	writeNotices(&out, []page{seen("a", "follower", "b", behind(1)), seen("b", "leader", "b", behind(12))})
	for _, want := range []string{"at level 3, but server b supports 4", "  - relay r9: upgrade it\n  - and 2 more\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q lacks %q", out.String(), want)
		}
	}
}
