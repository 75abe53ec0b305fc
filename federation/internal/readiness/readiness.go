// Package readiness says what a RecoveryPlan would do if its place died now. It has no clock and does no I/O.
//
// Each server gathers its own Facts, so it answers without a quorum. Missing evidence is never green. What only another drill can correct is
// never red, because a drill needs a Ready plan. docs/guides/recovery/readiness.md lists the checks.
package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/recovery"
)

const (
	red, unknown, yellow, green = answers.Red, "Unknown", answers.Yellow, answers.Green
	// maxFindings limits the findings of one check and light, and maxNames the names in a sentence.
	maxFindings, maxNames = 50, 5
)

var worstFirst = []string{red, unknown, yellow, green}

// Facts is what one server knows at one time.
type Facts struct {
	recovery.Estate
	Now        time.Time
	Leaderless bool
	Voters     []Voter
	Stores     []stores.Evidence
	Traffic    Traffic
	// FailingStores names the stores that have an outage.
	FailingStores []string
	// Targets returns the cells that take the shards of some moves, and says in which of them the moves start more replicas.
	Targets func([]v1alpha1.PlannedMove) (cells []answers.TargetCell, grows func(cell, service string) bool)
	// Overlapping returns, by Application, the workloads that some moves would run twice if the old cluster were cut off. It may be nil.
	Overlapping func([]v1alpha1.PlannedMove) map[string][]string
	// HasServices reports whether any cluster exports a service.
	HasServices func() bool
	// ServicesOf returns the services that an Application runs.
	ServicesOf func(*v1alpha1.Application) []string
	// Heard and HasHook are about the agent of a cluster.
	Heard   func(cluster string) bool
	HasHook func(cluster, hook string) bool
	// Writers returns the clusters whose agents can write the answer of an Entry, with the name servers that accept their updates.
	Writers func(*v1alpha1.Entry) map[string][]string
}

// Voter is a voting server. Up says that this server is in contact with it.
type Voter struct {
	Name, Region, Center string
	Up                   bool
}

// checker fills the answer for one plan.
type checker struct {
	Facts
	answers.Readiness
	plan *v1alpha1.RecoveryPlan
	// spec and run are the Disaster that an operator would start.
	spec v1alpha1.RecoverySpec
	run  v1alpha1.RecoveryStatus
	// moves and storeMoves are the moves of all its steps.
	moves      []v1alpha1.PlannedMove
	storeMoves []v1alpha1.PlannedStore
	// scaled has the services that its steps scale.
	scaled []string
	// check is the name of the running check, and found counts its findings by light.
	check string
	found map[string]int
}

// Check plans a Disaster, and checks everything that it needs outside the place.
func Check(f Facts, plan *v1alpha1.RecoveryPlan) answers.Readiness {
	c := &checker{Facts: f, plan: plan}
	c.Name, c.Place = plan.Name, plan.Spec.Evacuate.Place()
	c.spec, c.run = planDisaster(f.Estate, plan)
	for _, s := range c.run.Steps {
		row := answers.RecoveryStep{Name: s.Name, Stage: s.Stage, Does: recovery.Describe(&s, false)}
		if s.Problem != "" {
			row.Problems = []string{s.Problem}
		}
		c.Steps, c.moves, c.storeMoves = append(c.Steps, row), append(c.moves, s.Plan...), append(c.storeMoves, s.StorePlan...)
		for _, t := range s.Scale {
			c.scaled = append(c.scaled, t.Name)
			if app, ok := v1alpha1.Get[*v1alpha1.Application](f.Lookup, t.Application); ok {
				c.scaled = append(c.scaled, f.ServicesOf(app)...)
			}
		}
	}
	c.do("quorum", c.checkQuorum)
	c.do("steps", c.checkSteps)
	c.do("coverage", c.checkCoverage)
	c.do("otherState", c.checkOtherState)
	c.do("jobs", c.checkJobs)
	c.do("stores", c.checkStores)
	c.do("capacity", c.checkCapacity)
	c.do("calls", c.checkCalls)
	c.do("entries", c.checkEntries)
	c.do("rpo", c.checkRPO)
	c.do("rto", c.checkRTO)
	c.do("drill", c.checkDrill)
	slices.SortStableFunc(c.Findings, func(a, b answers.PlanFinding) int {
		return slices.Index(worstFirst, a.Light) - slices.Index(worstFirst, b.Light)
	})
	c.Light = c.Findings[0].Light
	return c.Readiness
}

// do runs a check. The check returns the sentence that is true if it has found no problem, or an empty string.
func (c *checker) do(name string, check func() (good string)) {
	c.check, c.found = name, map[string]int{}
	if good := check(); good != "" && c.found[red]+c.found[unknown]+c.found[yellow] == 0 {
		c.Findings = append(c.Findings, answers.PlanFinding{Check: name, Light: green, Finding: good})
	}
	for _, light := range worstFirst {
		if more := c.found[light] - maxFindings; more > 0 {
			c.Findings = append(c.Findings, answers.PlanFinding{Check: name, Light: light, Finding: fmt.Sprintf("%d more findings are not shown", more)})
		}
	}
}

func (c *checker) add(light, subject, finding, remedy string) {
	if c.found[light]++; c.found[light] <= maxFindings {
		c.Findings = append(c.Findings, answers.PlanFinding{Check: c.check, Subject: subject, Light: light, Finding: finding, Remedy: remedy})
	}
}

func (c *checker) inside(center string) bool { return slices.Contains(c.run.Centers, center) }

func (c *checker) outside(center string) bool { return !c.inside(center) }

// Condition returns the condition Ready for an answer. Its message has no measurements, because each change is an entry in the log.
func Condition(r answers.Readiness) metav1.Condition {
	var worst []string
	for _, f := range r.Findings {
		if f.Light == r.Light {
			worst = append(worst, f.Check+" of "+cmp.Or(f.Subject, "the plan"))
		}
	}
	c := metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonNoCheckRed, Message: "no check is red or unknown"}
	switch r.Light {
	case red:
		c.Status, c.Reason, c.Message = metav1.ConditionFalse, v1alpha1.ReasonCheckRed, "red: "+few(worst)
	case unknown:
		c.Status, c.Reason, c.Message = metav1.ConditionUnknown, "NoEvidence", "unknown: "+few(worst)
	}
	c.Message += "; see `pentad recovery check " + r.Name + "`"
	return c
}

// few sorts names, and lists the first ones once each.
func few(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > maxNames {
		return strings.Join(names[:maxNames], ", ") + " and others"
	}
	return strings.Join(names, ", ")
}
