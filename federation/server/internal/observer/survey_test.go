package observer

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/internal/control/overview"
)

func TestASlowSurveyDoesNotHoldUpTheStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const takes = 3 * time.Second
		var s surveys
		var runs atomic.Int32
		left := func(giveUp <-chan time.Time) survey.Left {
			return s.get([]overview.DrainStatus{{Center: "hz-a"}}, func(surveyed) surveyed {
				time.Sleep(takes)
				return surveyed{drains: []overview.DrainStatus{{Center: "hz-a", Left: survey.Left{Moved: int(runs.Add(1))}}}}
			}, giveUp).drains[0].Left
		}
		for i, step := range []struct {
			name  string
			after time.Duration
			known bool
		}{{"no result", 0, false}, {"a result that has just expired", surveyShare * takes, true}, {"an old result", time.Hour, false}} {
			time.Sleep(step.after)
			got := left(time.After(surveyPatience))
			if unknown := strings.Contains(fmt.Sprint(got.Services), "unknown"); unknown == step.known || step.known && got.Moved != i {
				t.Errorf("with %s, the status has %+v", step.name, got)
			}
			if got := left(nil); got.Moved != i+1 {
				t.Errorf("with %s, a patient caller gets %+v, want survey %d", step.name, got, i+1)
			}
		}
	})
}
