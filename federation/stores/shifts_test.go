package stores

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// withFourth adds the member d.
func withFourth(e *Evidence) {
	spec := v1alpha1.StoreMember{Center: "d", Cluster: "d-vm", Postgres: &v1alpha1.DatabaseDriver{}}
	e.Store.Spec.Members = append(e.Store.Spec.Members, spec)
	e.Members = append(e.Members, Member{StoreMember: spec, Heard: true, Findings: healthyFindings("db", "d")})
}

func notJoined(e *Evidence) {
	spec := &e.Store.Spec
	spec.Members, spec.ElasticMember, e.Members, e.Elastic = spec.Members[:3], &spec.Members[3], e.Members[:3], &e.Members[3]
}

func movedOut(e *Evidence) {
	e.Store.Status.Primary, e.Members[0].Findings.Open, e.Members[3].Findings.Open = "d", false, true
}

func TestAShiftMovesAPrimaryOnlyWhileItsMembersFollow(t *testing.T) {
	copies := at("d", func(m *Member) { m.Findings.Doing = "Follow: copy: 40 %" })
	for _, c := range []struct {
		step, want string
		edits      []edit
	}{
		{"out", "", []edit{notJoined}},
		{"progress", "copy: 40 %", []edit{copies, notJoined}},
		{"out", "copy: 40 %", []edit{copies, notJoined}},
		{"out", "d is 2s behind", []edit{behind("d", 2*time.Second), notJoined}},
		{"out", "check disk of member d", []edit{fails("d", "disk"), notJoined}},
		{"out", "state of b is unknown", []edit{dead("b"), notJoined}},
		{"back", "", []edit{movedOut, dead("b")}},
		{"back", "a doesn't follow", []edit{movedOut, fails("a", "role")}},
		{"back", "check findings of member d", []edit{movedOut, dead("d")}},
		{"retire", "", []edit{dead("d"), dead("b")}},
		{"retire", "a commit needs 2", []edit{dead("b"), dead("c")}},
	} {
		found := ForShift(evidence(append([]edit{withFourth}, c.edits...)...), v1alpha1.PlannedStore{Store: "db", Primary: "a", ToPrimary: "d"})
		got := map[string]string{"out": found.Out, "back": found.Back, "retire": found.Retire, "progress": found.Progress}[c.step]
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.step, got, c.want)
		}
	}
}

func TestADeadElasticMemberThatHasNotJoinedStopsNoSwitchover(t *testing.T) {
	if got := notGreen(t, State(evidence(withFourth, dead("d"), notJoined)).Checks); got != answers.Yellow+" elastic" {
		t.Errorf("got %q, want only a yellow check elastic", got)
	}
}
