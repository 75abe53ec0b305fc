package v1alpha1

import (
	"cmp"
	"slices"
	"strings"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// KindLoadTest is the kind of a LoadTest.
	KindLoadTest = "LoadTest"
	// LoadTestApprove and LoadTestStop are the subresources to which operators post a LoadTestDecision.
	LoadTestApprove = "approve"
	LoadTestStop    = "stop"
	// MaxChain is the most services in the chain of a load test, and MaxLoadTest the highest spec.maxDuration.
	MaxChain    = 100
	MaxLoadTest = 6 * time.Hour
)

// loadTestKind describes the kind LoadTest. Relays get a record of its own while it is active.
var loadTestKind = &description[*LoadTest, LoadTestSpec, LoadTestStatus]{
	Names:   Names{Kind: KindLoadTest, Plural: "loadtests", Singular: "loadtest", Short: []string{"lt"}},
	Level:   5,
	New:     func() *LoadTest { return &LoadTest{} },
	NewList: func() runtime.Object { return &LoadTestList{} },
	Parts:   func(t *LoadTest) (*LoadTestSpec, *LoadTestStatus) { return &t.Spec, &t.Status },
	Common:  func(s *LoadTestStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Validate:       validateLoadTest,
	ValidateUpdate: validateLoadTestUpdate,
	ValidateDelete: validateLoadTestDelete,

	Ready: loadTestReady,
	Progress: func(t *LoadTest) Progress {
		s := &t.Status
		return Progress{Phase: string(s.Phase), Message: s.Message, Warning: s.Phase.Ended() && s.Reason != StopRequested && s.Reason != StopTimeUp}
	},
	Actions: map[string]func() runtime.Object{LoadTestApprove: newLoadTestDecision, LoadTestStop: newLoadTestDecision},

	Scope: (*Scope).addLoadTest,

	Feed: toOperators,

	Columns: []column[*LoadTest]{
		{"Phase", "How far it has come.", func(t *LoadTest) any { return orUnset(string(t.Status.Phase)) }},
		{"Services", "The services that get marked requests.", func(t *LoadTest) any { return few(t.Spec.Services, strings.Clone) }},
		{"Message", "What it did last.", func(t *LoadTest) any { return orUnset(t.Status.Message) }},
	},
	Selectors: func(t *LoadTest) fields.Set { return fields.Set{"status.phase": string(t.Status.Phase)} },
}

func newLoadTestDecision() runtime.Object { return &LoadTestDecision{} }

func (d *LoadTestDecision) validate(action string) field.ErrorList {
	return (&ShiftDecision{PlanHash: d.PlanHash, Reason: d.Reason}).validate(action)
}

// Chain returns spec.services, and then the services that the calls of their policies reach. It stops once it has more than MaxChain.
func (s *LoadTestSpec) Chain(lookup Lookup) []string {
	calls := map[string][]string{}
	for policy := range lookup.Policies() {
		if len(policy.Spec.Calls) > 0 {
			calls[policy.Spec.Service] = policy.Spec.Calls
		}
	}
	chain := slices.Clone(s.Services)
	for i := 0; i < len(chain) && len(chain) <= MaxChain; i++ {
		for _, called := range calls[chain[i]] {
			if !slices.Contains(chain, called) {
				chain = append(chain, called)
			}
		}
	}
	return chain
}

// addLoadTest uses the stored chain once there is one, so that an edited policy takes nobody's right to stop the test.
func (s *Scope) addLoadTest(t *LoadTest, lookup Lookup) {
	chain := t.Status.Chain
	if len(chain) == 0 {
		chain = t.Spec.Chain(lookup)
	}
	for _, service := range slices.Concat(t.Spec.Services, chain) {
		s.addService(service)
	}
}

func validateLoadTest(t *LoadTest) field.ErrorList {
	path, spec := field.NewPath("spec"), &t.Spec
	errs := slices.Concat(
		validateMeta(t, apivalidation.NameIsDNSLabel),
		validateTestedServices(path.Child("services"), spec.Services),
		validateTestedServices(path.Child("unguarded"), spec.Unguarded),
		validateShiftChecks(path.Child("checks"), spec.Checks),
	)
	if len(spec.Services) == 0 {
		errs = append(errs, field.Required(path.Child("services"), "must list a service, as in [orders]"))
	}
	if len(spec.Checks) == 0 {
		errs = append(errs, field.Required(path.Child("checks"), "must list a check of real traffic, as in {maxErrorPercent: 1}"))
	}
	if d := spec.MaxDuration.Duration; d < time.Second || d > MaxLoadTest {
		errs = append(errs, field.Invalid(path.Child("maxDuration"), d.String(), "must be from 1s to 6h, as in 30m"))
	}
	if hash := spec.CredentialSHA256; len(hash) != 64 || !keyForms[KeyFormHex].MatchString(hash) { // the value may be the credential itself
		errs = append(errs, field.Invalid(path.Child("credentialSHA256"), field.OmitValueType{},
			"must be 64 hexadecimal digits in lower case: `pentad load-test run` sets it"))
	}
	return errs
}

func validateTestedServices(path *field.Path, services []string) (errs field.ErrorList) {
	if len(services) > MaxChain {
		return field.ErrorList{field.TooMany(path, len(services), MaxChain)}
	}
	for i, name := range services {
		errs = append(errs, validateSubdomain(path.Index(i), name, "orders")...)
		if slices.Contains(services[:i], name) {
			errs = append(errs, duplicate(path.Index(i), name, "list each service once"))
		}
	}
	return errs
}

func validateLoadTestUpdate(t, old *LoadTest) field.ErrorList {
	if apiequality.Semantic.DeepEqual(t.Spec, old.Spec) {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("spec"), "can't be changed, because each load test runs once: create another one")}
}

func validateLoadTestDelete(t *LoadTest, _ Lookup) field.ErrorList {
	if phase := t.Status.Phase; phase.Active() {
		return inUse(t, "is in phase %s: run `pentad load-test stop %s`, and wait until it is Stopped", phase, t.Name)
	}
	return nil
}

func loadTestReady(t *LoadTest) readiness {
	if t.Status.Phase == LoadTestRunning {
		return ready(string(LoadTestRunning), "the credential marks requests")
	}
	return notReady(string(cmp.Or(t.Status.Phase, LoadTestPlanned)), cmp.Or(t.Status.Message, "the test waits for approval"))
}
