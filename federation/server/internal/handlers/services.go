package handlers

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/federation/whereis"
)

// Services answers "where is service X?" from what this server holds. It needs neither a leader nor a quorum.
type Services struct {
	*replica.Replica
	Feeds    *feed.Set
	Loads    *load.Reader
	List     *ServiceList
	Observer interface {
		About(v1alpha1.Lookup) answers.About
		Knowledge(v1alpha1.Lookup) whereis.Knowledge
		Silent() func(cluster string) bool
	}
}

func (s *Services) list(w http.ResponseWriter, r *http.Request) {
	q, err := parseListQuery(r.URL.Query())
	if err != nil {
		refuseQuery(w, err)
		return
	}
	declared := s.Machine.View().Lookup()
	if q.cluster != "" && !isDeclared(declared, q.cluster) && len(s.exportedBy(q.cluster)) == 0 {
		refuseQuery(w, fmt.Errorf("cluster: %q: there is no such cluster", q.cluster))
		return
	}
	page := s.List.page(s.Feeds, s.Observer.Silent(), s.Observer.Knowledge(declared), q)
	page.About = s.Observer.About(declared)
	routes.Answer(w, page)
}

func (s *Services) show(w http.ResponseWriter, r *http.Request) {
	values := r.URL.Query()
	if err := onlyParameters(values, "limit", "continue"); err != nil {
		refuseQuery(w, err)
		return
	}
	page, err := whereis.ParsePage(values.Get("limit"), values.Get("continue"))
	if err != nil {
		refuseQuery(w, err)
		return
	}
	declared, name := s.Machine.View().Lookup(), r.PathValue("name")
	if len(name) > validation.DNS1123SubdomainMaxLength {
		refuseQuery(w, fmt.Errorf("name: has %d characters, and a service's name has at most %d",
			len(name), validation.DNS1123SubdomainMaxLength))
		return
	}
	known := s.Observer.Knowledge(declared)
	known.Catalog = survey.ReadNamed(s.Feeds, declared, s.Observer.Silent(), name)
	found, ok := whereis.New(known).Service(name, page)
	if !ok {
		routes.Refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound, s.notFound(declared, name))
		return
	}
	found.About, found.Load = s.Observer.About(declared), whereis.Load(s.Loads.Service(name))
	routes.Answer(w, found)
}

// notFound suggests other names, and says what this server does not know.
func (s *Services) notFound(declared v1alpha1.Lookup, name string) string {
	said := fmt.Sprintf("service %q: no cluster exports it, as far as server %s knows", name, s.Name)
	if alike := whereis.Alike(name, serviceNames(s.Feeds, declared)); len(alike) > 0 {
		said += "; did you mean " + strings.Join(alike, " or ") + "?"
	}
	if unknown := s.Observer.About(declared).Unknown; len(unknown) > 0 {
		said += fmt.Sprintf(" (%d declared clusters have never sent it anything: %s)", len(unknown), strings.Join(unknown, ", "))
	}
	return said
}

// serviceNames returns the services that clusters export or objects name, sorted.
func serviceNames(feeds *feed.Set, declared v1alpha1.Lookup) []string {
	names := map[string]bool{}
	survey.Exported(feeds, "", names)
	policies, bound := whereis.Named(declared)
	for _, named := range []map[string]string{policies, bound} {
		for name := range named {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

func (s *Services) exportedBy(cluster string) map[string]bool {
	names := map[string]bool{}
	survey.Exported(s.Feeds, cluster, names)
	return names
}

func isDeclared(declared v1alpha1.Lookup, cluster string) bool {
	for c := range declared.Clusters() {
		if c.Name == cluster {
			return true
		}
	}
	return false
}

// drainPage reports what would happen to the traffic of centers if they were drained. The query names them: ?center=a&center=b.
func (s *Services) drainPage(w http.ResponseWriter, r *http.Request) {
	centers := r.URL.Query()["center"]
	declared := s.Machine.View().Lookup()
	unknown := slices.ContainsFunc(centers, func(name string) bool { _, ok := declared.Center(name); return !ok })
	if len(centers) == 0 || unknown {
		http.Error(w, "center: "+strings.Join(centers, ", ")+": must name declared Centers", http.StatusNotFound)
		return
	}
	routes.Answer(w, survey.New(s.Feeds, declared, s.Observer.Silent(), centers).Left(centers))
}
