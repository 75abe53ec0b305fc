package sim

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/suite"
)

// silentFor is the shortest that a plan may declare. A fault that lasts for tooLong would fire a trigger that mistook it for a death.
const silentFor, tooLong = time.Minute, 90 * time.Second

func triggered(action v1alpha1.TriggerAction) v1alpha1.RecoveryPlanSpec {
	return v1alpha1.RecoveryPlanSpec{Trigger: &v1alpha1.RecoveryTrigger{SilentFor: &metav1.Duration{Duration: silentFor}, Action: action}}
}

// hostsWith returns the hosts whose names contain one of the parts.
func (e *estate) hostsWith(parts ...string) []string {
	return slices.DeleteFunc(e.hosts(), func(host string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(host, part) })
	})
}

func (e *estate) powerOff(parts ...string) (on func()) {
	var all sync.WaitGroup
	var starts []func()
	for _, host := range e.hostsWith(parts...) {
		if p := e.programs[host]; p != nil {
			all.Go(func() { p.kill(true) })
			starts = append(starts, p.start)
		} else {
			all.Go(func() { e.servers[host].kill(true) })
			starts = append(starts, e.servers[host].start)
		}
	}
	all.Wait()
	return together(starts...)
}

func (e *estate) cutOneWay(from, to []string) (heal func()) {
	var heals []func()
	for _, a := range from {
		for _, b := range to {
			e.net.cut(a, b)
			heals = append(heals, func() { e.net.heal(a, b) })
		}
	}
	return together(heals...)
}

func together(all ...func()) func() {
	return func() {
		for _, f := range all {
			f()
		}
	}
}

func TestOnlyADeathFiresATrigger(t *testing.T) {
	suite.Long(t)
	withPlan(t, false, triggered(v1alpha1.TriggerPropose), func(e *armedEstate) {
		hz, sh, rest := e.hostsWith("hz-"), e.hostsWith("sh-"), e.hostsWith("sh-", "sz-")
		faults := []struct {
			name, leader string
			lasts        time.Duration
			begin        func() (end func())
		}{
			{"a cut that heals in time", "sh-a", silentFor, func() func() { return together(e.cutOneWay(hz, rest), e.cutOneWay(rest, hz)) }},
			{"a short cut of all that leaves the region", "hz-a", silentFor, func() func() { return e.cutOneWay(hz, rest) }},
			{"a one-way cut to the leader's region", "sh-b", tooLong, func() func() { return e.cutOneWay(hz, sh) }},
			{"a one-way cut, while a follower hears only servers", "sh-a", tooLong, func() func() { return together(e.cutOneWay(sh, hz), e.powerOff(".hz-")) }},
			{"a region that is cut off except for a relay", "sz-a", tooLong, func() func() { return e.cutOneWay([]string{"hz-a", "hz-b", "agent.hz-a"}, e.hosts()) }},
			{"a slow network", "sh-a", tooLong, func() func() {
				return together(e.net.slowDown("hangzhou", "shanghai", slowest), e.net.slowDown("shanghai", "hangzhou", slowest),
					e.net.slowDown("hangzhou", "shenzhen", slowest), e.net.slowDown("shenzhen", "hangzhou", slowest))
			}},
			{"a restart of all agents, where nothing else is heard", "sh-a", tooLong, func() func() {
				last := e.powerOff("hz-")
				return together(e.powerOff("agent.s"), func() { time.Sleep(silentFor / 2) }, last)
			}},
		}
		for _, i := range e.rnd.Perm(len(faults)) {
			f := faults[i]
			e.leadFrom(f.leader)
			time.Sleep(time.Duration(e.rnd.Int64N(int64(2 * time.Second))))
			end := f.begin()
			time.Sleep(f.lasts)
			end()
			time.Sleep(10 * time.Second)
			if e.says("the trigger is armed"); len(e.runs()) > 0 {
				e.t.Fatalf("%s fired the trigger", f.name)
			}
		}
		revive := e.powerOff("hz-")
		time.Sleep(silentFor / 2)
		e.leadFrom("sh-a")
		e.servers["sh-b"].kill(false)
		restarted := time.Now()
		e.servers["sh-b"].start()
		e.says("review the proposed Disaster")
		if got := e.status().Fired.At.Sub(restarted); got < silentFor {
			e.t.Errorf("the trigger fired when a voter of its majority had listened for only %s", got)
		}
		revive()
		e.wait("withdrawal", func() bool { return e.runs()[0].Status.Phase == v1alpha1.RecoveryAborted })
	})
}

func TestATriggerRunsWhenTheLeaderDiesWithItsRegion(t *testing.T) {
	withPlan(t, true, triggered(v1alpha1.TriggerRun), func(e *armedEstate) {
		e.leadFrom("hz-a")
		time.Sleep(10 * time.Second)
		e.wait("Ready plan", func() bool { return meta.IsStatusConditionTrue(e.status().Conditions, "ReadyAtLastContact") })
		died := time.Now()
		e.powerOff("hz-")
		e.wait("finished Disaster", func() bool { return len(e.runs()) == 1 && e.runs()[0].Status.Phase == v1alpha1.RecoveryDone })
		e.writesAt("sh-a")
		s := e.runs()[0].Status
		fired, sign := s.StartedAt.Sub(died), s.Figures.LastSignOfLife.Sub(died)
		e.t.Logf("after the death: last sign of life %s, approved %s, open %s", sign, fired, s.Figures.OpenedAt.Sub(died))
		if fired < silentFor || fired > tooLong || sign.Abs() > 2*time.Second {
			e.t.Errorf("the trigger fired %s after the death, and dates it wrong by %s", fired, sign)
		}
	})
}
