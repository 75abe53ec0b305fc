package oracle_test

import (
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
)

// goodFailover makes the Disaster of goodBank a failover. The store "sync" has acknowledgements at 5, 10, 10.8 and 27 s.
func goodFailover() *bankStory {
	s := goodBank()
	s.Failover = true
	s.move("disaster", "sync").Automatic = true
	s.Faults = []oracle.StoreFault{
		{Name: "servers", Store: "sync", Period: oracle.Period{From: at(10.1), To: at(10.6)}, Harmless: true},
		{Name: "machine", Store: "sync", Period: oracle.Period{From: at(20), To: at(27)}},
	}
	return s
}

func TestTheVerdictOnFailoversNamesExactlyTheBrokenPromises(t *testing.T) {
	for name, c := range map[string]struct {
		story func(*bankStory)
		want  []string
	}{
		"nothing is wrong":              {func(*bankStory) {}, nil},
		"a harmless fault stops writes": {func(s *bankStory) { s.Faults[1].Harmless = true }, []string{oracle.RuleGoesOn}},
		"writes never resume":           {func(s *bankStory) { s.Faults[1].To = at(100) }, []string{oracle.RuleGoesOn}},
		"nothing fails over":            {func(s *bankStory) { s.move("disaster", "sync").Automatic = false }, []string{oracle.RuleSeen}},
		"there is no fault":             {func(s *bankStory) { s.Faults = nil }, []string{oracle.RuleSeen}},
		"the old primary goes on": {
			func(s *bankStory) { s.add("sync", "b", 28, oracle.Acknowledged) }, []string{oracle.RuleFenced, oracle.RuleOneWriter},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := goodFailover()
			c.story(s)

			v := oracle.Judge(s.history(), oracle.DefaultBounds())
			if got := brokenRules(v); !slices.Equal(got, c.want) || v.Pass != (c.want == nil) {
				t.Errorf("got the broken rules %q, want %q: %+v", got, c.want, v.Findings)
			}
		})
	}
}

func TestThePauseOfAFaultReachesFromOneAcknowledgementToTheNext(t *testing.T) {
	s := goodFailover()
	s.add("sync", "a", 26.5, oracle.Acknowledged)
	s.Transfers[len(s.Transfers)-1].Stubborn = true

	clients, applications := oracle.NewBank(s.history().Bank).Pauses(s.Faults[1])
	if clients.Round(time.Millisecond) != 15700*time.Millisecond || applications.Round(time.Millisecond) != 16200*time.Millisecond {
		t.Errorf("got %s for clients and %s for applications, want 15.7s and 16.2s", clients, applications)
	}
}
