package job

import (
	"encoding/json"
	"strings"
	"testing"

	"pentad.dev/pentad/cmd/pentad/internal/clitest"
	"pentad.dev/pentad/crds/answers"
)

func TestTheListShowsHoldersAndInterruptions(t *testing.T) {
	for page, want := range map[string][]string{
		`{"jobs": []}`: {"No job has run yet."},
		`{"jobs": [{"unit": "shop", "name": "mail", "state": "Running", "instance": "e1", "cell": "shop.east"}]}`: {
			"UNIT JOB STATE INSTANCE CELL BEGAN INTERRUPTED", "shop mail Running e1 shop.east", "never",
		},
		`{"jobs": [{"state": "Silent", "interruptions": 2, "interruptedAt": "2027-06-15T12:00:00Z"}]}`: {"Silent", "2, last at 2027-06-1"},
	} {
		var jobs answers.Jobs
		if err := json.Unmarshal([]byte(page), &jobs); err != nil {
			t.Fatal(err)
		}

		var out strings.Builder
		if err := write(&out, &jobs); err != nil {
			t.Fatal(err)
		}
		clitest.Demand(t, strings.Join(strings.Fields(out.String()), " "), want...)
	}
}
