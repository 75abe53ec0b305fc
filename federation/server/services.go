package server

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/outage"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/federation/whereis"
	"pentad.dev/pentad/internal/foundation/printable"
)

// servicePages answer "where is service X?" from what this server holds: they need neither a leader nor a quorum.
type servicePages struct {
	*Core
	// turn lets one answer be computed at a time: those about a large estate take many endpoints into memory.
	turn chan struct{}
}

// servicePages adds the pages about services.
func (s *operators) servicePages(mux *http.ServeMux) {
	pages := &servicePages{Core: s.Core, turn: make(chan struct{}, 1)}
	// The first list of a large estate takes seconds, and the other pages must not wait for it.
	lists := &servicePages{Core: s.Core, turn: make(chan struct{}, 1)}
	mux.HandleFunc("GET /v1/services", lists.inTurn(lists.list))
	mux.HandleFunc("GET /v1/load", pages.inTurn(pages.loadPage))
	mux.HandleFunc("GET /v1/services/{name}", pages.inTurn(pages.show))
	pages.kindPages(mux)
	mux.Handle("POST /v1/loadtests/{name}/heartbeat", heartbeats{core: s.Core})
	mux.HandleFunc("GET /v1/stores", pages.inTurn(pages.stores))
	mux.HandleFunc("GET /v1/stores/{name}", pages.inTurn(pages.store))
}

// inTurn refuses requests while the server belongs to no cluster, so that clients use another server. The others wait for their turn.
func (s *servicePages) inTurn(page http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := s.enrolment.pending(); err != nil {
			refuse(w, http.StatusServiceUnavailable, metav1.StatusReasonServiceUnavailable, err.Error())
			return
		}
		select {
		case s.turn <- struct{}{}:
			defer func() { <-s.turn }()
			page(w, r)
		case <-r.Context().Done():
		}
	}
}

// refuse answers with a Status, as the API does for objects.
func refuse(w http.ResponseWriter, code int, reason metav1.StatusReason, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(metav1.Status{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: metav1.StatusFailure, Code: int32(code), Reason: reason,
		Message: printable.Line(message),
	})
}

func refuseQuery(w http.ResponseWriter, err error) {
	refuse(w, http.StatusBadRequest, metav1.StatusReasonBadRequest, err.Error())
}

// onlyParameters refuses parameters that a page doesn't know: a filter that is misspelled would select everything.
func onlyParameters(query url.Values, known ...string) error {
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%s: there is no such parameter, only %s", name, strings.Join(known, ", "))
		}
		if len(query[name]) > 1 {
			return fmt.Errorf("%s: may be given only once", name)
		}
	}
	return nil
}

func (s *servicePages) list(w http.ResponseWriter, r *http.Request) {
	q, err := parseListQuery(r.URL.Query())
	if err != nil {
		refuseQuery(w, err)
		return
	}
	declared := s.machine.View().Lookup()
	if q.cluster != "" && !isDeclared(declared, q.cluster) && len(s.exportedBy(q.cluster)) == 0 {
		refuseQuery(w, fmt.Errorf("cluster: %q: there is no such cluster", q.cluster))
		return
	}
	page := s.serviceList.page(s.feeds, s.silent(), s.knowledge(declared), q)
	page.About = s.about(declared)
	answer(w, page)
}

func (s *servicePages) show(w http.ResponseWriter, r *http.Request) {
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
	declared, name := s.machine.View().Lookup(), r.PathValue("name")
	if len(name) > validation.DNS1123SubdomainMaxLength {
		refuseQuery(w, fmt.Errorf("name: has %d characters, and a service's name has at most %d", len(name), validation.DNS1123SubdomainMaxLength))
		return
	}
	known := s.knowledge(declared)
	known.Catalog = survey.ReadNamed(s.feeds, declared, s.silent(), name)
	found, ok := whereis.New(known).Service(name, page)
	if !ok {
		refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound, s.notFound(declared, name))
		return
	}
	found.About, found.Load = s.about(declared), whereis.Load(s.loads.Service(name))
	answer(w, found)
}

// notFound suggests other names, and says what this server does not know.
func (s *servicePages) notFound(declared v1alpha1.Lookup, name string) string {
	said := fmt.Sprintf("service %q: no cluster exports it, as far as server %s knows", name, s.config.Name)
	if alike := whereis.Alike(name, serviceNames(s.feeds, declared)); len(alike) > 0 {
		said += "; did you mean " + strings.Join(alike, " or ") + "?"
	}
	if unknown := s.about(declared).Unknown; len(unknown) > 0 {
		said += fmt.Sprintf(" (%d declared clusters have never sent it anything: %s)", len(unknown), strings.Join(unknown, ", "))
	}
	return said
}

// about says what the answers of this server rest on.
func (s *servicePages) about(declared v1alpha1.Lookup) answers.About {
	held := map[string]bool{}
	for _, h := range s.hearing().GetClusters() {
		held[h.GetCluster()] = true
	}
	about := answers.About{Server: s.config.Name, Revision: s.machine.Revision(), Leaderless: s.leaderless.duration() > 0}
	for c := range declared.Clusters() {
		if !held[c.Name] {
			about.Unknown = append(about.Unknown, c.Name)
		}
	}
	return about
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

func (s *servicePages) exportedBy(cluster string) map[string]bool {
	names := map[string]bool{}
	survey.Exported(s.feeds, cluster, names)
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

// knowledge returns what answers rest on, except the catalog.
func (s *servicePages) knowledge(declared v1alpha1.Lookup) whereis.Knowledge {
	known := whereis.Knowledge{Declared: declared, Clusters: map[string]whereis.Hearing{}, Serving: s.serving()}
	for _, h := range s.hearing().GetClusters() {
		known.Clusters[h.GetCluster()] = whereis.Hearing{
			Heard: h.GetHeard(), Age: time.Duration(h.GetAgeMs()) * time.Millisecond, Failures: s.sourceFailures(h.GetCluster()),
		}
	}
	outages := s.outages(declared)
	known.Failing, known.Vacant = outage.Problems(declared, outages), map[string]bool{}
	for _, name := range outages.Vacant {
		known.Vacant[name] = true
	}
	return known
}
