package whereis

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/internal/foundation/elide"
)

// shown is how many names a sentence lists before it counts the rest.
const shown = 5

func (s *service) summary() answers.Summary {
	out := answers.Summary{Name: s.name, Policy: s.policy, Unitization: s.unitization, Problems: s.problems(), Vacant: s.Vacant[s.name]}
	for _, m := range s.members {
		out.Clusters = append(out.Clusters, m.Cluster)
		out.Ready, out.Total = out.Ready+m.Ready, out.Total+m.Total
	}
	return out
}

// problems are what an operator should look at, the worst first.
func (s *service) problems() (all []answers.Problem) {
	add := func(reason, message string) {
		if message != "" {
			all = append(all, answers.Problem{Reason: reason, Message: message})
		}
	}
	addReported := func(reason string) {
		for _, p := range s.reported[s.name] {
			if p.Reason == reason {
				add(reason, p.Detail())
			}
		}
	}
	addReported(answers.NotServed)
	if len(s.members) == 0 {
		add(answers.NotExported, s.notExported())
		return all
	}
	if s.merged != nil && s.merged.Units != nil {
		add(answers.CallsRefused, s.merged.Units.Refused)
		for _, o := range owners(s.merged.Units) {
			add(unserved(o))
		}
		add(answers.Unguarded, s.unguarded())
		for _, found := range s.misplaced() {
			add(found.Reason, found.Message)
		}
	} else if s.merged != nil {
		add(answers.NoHealthyEndpoint, survey.Unserved(s.merged, s.callers))
	}
	addReported(answers.PartlyServed)
	addReported(answers.DataPlaneRejects)
	all = append(all, s.Failing[s.name]...)
	add(answers.EmptySubset, s.emptySubsets())
	add(answers.ClusterExpired, s.clustersThat("expired: the endpoints there are withdrawn", func(m *member) bool {
		return m.Liveness == answers.Expired
	}))
	add(answers.ClusterSilent, s.clustersThat("silent: the endpoints there are used after all live ones", func(m *member) bool {
		return m.Liveness == answers.Silent && !m.out
	}))
	add(answers.ClusterUndeclared, s.clustersThat("not declared: the endpoints there are not used (see `pentad status`)",
		func(m *member) bool { return m.undeclared }))
	add(answers.NotAllowed, s.notAllowed())
	add(answers.AmbiguousAddress, s.clustersThat("in the pod ranges of another cluster: callers elsewhere don't use the endpoints in them (see `pentad status`)",
		func(m *member) bool {
			return slices.ContainsFunc(s.endpoints, func(e *endpoint) bool { return e.ambiguous && e.of == m })
		}))
	for _, m := range s.members {
		for _, source := range m.sources {
			if failure := s.Clusters[m.Cluster].Failures[source]; failure != "" {
				add(answers.SourceFailed, fmt.Sprintf("cluster %s: source %s: %s", m.Cluster, source, failure))
			}
		}
	}
	for _, r := range s.refused[s.name] {
		add(answers.RecordRefused, fmt.Sprintf("feed %s: %s %s can't be read, so its last readable state is used: %s", r.Feed, r.Kind,
			r.Key, r.Reason))
	}
	add(answers.PortConflict, s.conflict())
	unhealthy := 0
	for _, e := range s.endpoints {
		if e.state == answers.NotReady {
			unhealthy++
		}
	}
	if unhealthy > 0 {
		add(answers.Unhealthy, fmt.Sprintf("not ready: %d of %s", unhealthy, count(len(s.endpoints), "endpoint")))
	}
	return all
}

// Relays returns the problems of relays that concern no single service, and says where no relay reports.
func (e *Estate) Relays() (all []answers.Problem) {
	for _, p := range e.reported[""] {
		all = append(all, answers.Problem{Reason: p.Reason, Message: p.Detail()})
	}
	if silent := e.Serving.Unreported; len(silent) > 0 {
		all = append(all, answers.Problem{Reason: v1alpha1.ReasonNoRelayReports,
			Message: "no relay reports in these clusters, so it is unknown what data planes get there: " + few(silent)})
	}
	return all
}

// unserved says that a unit's callers find nothing to call.
func unserved(o answers.Owner) (reason, message string) {
	var cells []string
	for _, c := range o.Cells {
		if c.Ready > 0 {
			return "", ""
		}
		cells = append(cells, c.Name)
	}
	if cells == nil {
		return answers.CallsRefused, fmt.Sprintf("unit %s: no cell takes the calls of %d shards", o.Unit, o.Shards)
	}
	return answers.NoHealthyEndpoint, fmt.Sprintf("unit %s: no endpoint is ready in %s, for the calls of %d shards", o.Unit, few(cells), o.Shards)
}

// unguarded names the ports that no guard can check, and the units that rely on guards alone.
func (s *service) unguarded() string {
	var ports, units []string
	for _, p := range s.merged.Ports {
		if model.HTTPVersion(p) == 0 {
			ports = append(ports, fmt.Sprint(p.GetNumber()))
		}
	}
	if ports == nil {
		return ""
	}
	for u := range s.Declared.Unitizations() {
		if u.Name != s.unitization || u.Spec.Isolation == v1alpha1.IsolationKeep {
			continue
		}
		for _, unit := range u.Spec.Units {
			if store, ok := s.Declared.Store(unit.Store); unit.Type.Owns() && (!ok || !store.Spec.HoldsPermit) {
				units = append(units, unit.Name)
			}
			for _, name := range unit.AdditionalStores {
				if store, ok := s.Declared.Store(name); !ok || !store.Spec.HoldsPermit {
					units = append(units, unit.Name+" (store "+name+")")
				}
			}
		}
	}
	if units == nil {
		return ""
	}
	return fmt.Sprintf("port %s: guards check only HTTP and gRPC: declare one of these protocols or, if it takes writes, give %s a Store with holdsPermit",
		few(ports), few(units))
}

// misplaced finds endpoints that are in several cells, or in none.
func (s *service) misplaced() []survey.Misplaced {
	for u := range s.Declared.Unitizations() {
		if u.Name == s.unitization {
			return survey.MisplacedIn(s.merged, u)
		}
	}
	return nil
}

// emptySubsets names the subsets of the policy that should get calls, but have no ready instance.
func (s *service) emptySubsets() string {
	if s.merged == nil || s.merged.Policy == nil {
		return ""
	}
	var empty []string
	check := func(path string, split []v1alpha1.Subset) {
		for i, subset := range split {
			selector := subset.Selector()
			if subset.Share() > 0 && !slices.ContainsFunc(s.endpoints, func(e *endpoint) bool {
				return e.state == answers.Ready && tiers.HasLabels(e.Endpoint, selector)
			}) {
				empty = append(empty, fmt.Sprintf("%s[%d] (%s)", path, i, labels.Set(selector)))
			}
		}
	}
	check("spec.split", s.merged.Policy.Split)
	for i, r := range s.merged.Policy.Routes {
		check(fmt.Sprintf("spec.routes[%d].split", i), r.Split)
	}
	if empty == nil {
		return ""
	}
	return fmt.Sprintf("no ready instance has the labels of %s in ServicePolicy %s, so other instances get these calls", few(empty), s.policy)
}

func (s *service) notExported() string {
	var named []string
	if s.policy != "" {
		named = append(named, "ServicePolicy "+s.policy)
	}
	if s.unitization != "" {
		named = append(named, "Unitization "+s.unitization)
	}
	if named == nil {
		return ""
	}
	verb := "names"
	if len(named) > 1 {
		verb = "name"
	}
	return fmt.Sprintf("no cluster exports it, though %s %s it: look at the registries, and at the name", strings.Join(named, " and "), verb)
}

// clustersThat says what is true of some clusters. Empty: it is true of none.
func (s *service) clustersThat(are string, is func(*member) bool) string {
	var names []string
	for _, m := range s.members {
		if is(m) {
			names = append(names, m.Cluster)
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("cluster %s is %s", names[0], are)
	}
	return fmt.Sprintf("clusters %s are %s", few(names), are)
}

// notAllowed says how much is not used because spec.allow lacks it.
func (s *service) notAllowed() string {
	var names []string
	refused := 0
	for _, e := range s.endpoints {
		if e.refused == "" || e.of.undeclared {
			continue
		}
		if refused++; !slices.Contains(names, e.of.Cluster) {
			names = append(names, e.of.Cluster)
		}
	}
	if refused == 0 {
		return ""
	}
	return fmt.Sprintf("not used, because spec.allow of the Cluster lacks them: %s of %s", count(refused, "endpoint"), few(names))
}

func (s *service) conflict() string {
	if s.merged == nil || len(s.merged.Conflicts) == 0 {
		return ""
	}
	var names []string
	for _, c := range s.merged.Conflicts {
		if !slices.Contains(names, c.Cluster) {
			names = append(names, c.Cluster)
		}
	}
	return fmt.Sprintf("clusters %s declare its ports differently: the oldest export decides, that of %s", few(names), s.merged.Conflicts[0].Decider)
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// few lists names, but only some of a long list.
func few(names []string) string {
	return elide.List(names, shown)
}
