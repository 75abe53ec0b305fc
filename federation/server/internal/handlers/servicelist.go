package handlers

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/federation/whereis"
	"pentad.dev/pentad/process/beat"
)

// keepListFor is how long a server keeps the list of services after the last request.
const keepListFor = 15 * time.Minute

// ServiceList holds a catalog and a summary of all services while somebody asks for them.
type ServiceList struct {
	mu sync.Mutex
	// follower is nil while nobody asks.
	follower *survey.Follower
	index    whereis.Index
	asked    time.Time
}

// Run frees the list when nobody asks for it, until ctx ends.
func (l *ServiceList) Run(ctx context.Context) error {
	ticker := beat.Every(time.Minute)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			l.FreeAfter(0)
			return nil
		case <-ticker.C:
			l.FreeAfter(keepListFor)
		}
	}
}

func (l *ServiceList) FreeAfter(idle time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.follower != nil && time.Since(l.asked) >= idle {
		l.follower.Close()
		l.follower, l.index = nil, whereis.Index{}
	}
}

// page reads what has changed in the feeds, and answers a query. It provides known.Catalog itself.
func (l *ServiceList) page(feeds *feed.Set, silent func(cluster string) bool, known whereis.Knowledge, q listQuery) answers.Services {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.follower == nil {
		if q.after == "" && q.cluster == "" && !q.problems && !q.problemsFirst {
			return q.firstPage(feeds, silent, known)
		}
		l.follower = survey.FollowAll(feeds, l.index.Touch)
	}
	l.asked, known.Catalog = time.Now(), l.follower.Update(silent)
	estate := whereis.New(known)
	page := q.page(l.index.Update(estate))
	if (q.problems || q.problemsFirst) && q.after == "" {
		page.Relays = estate.Relays()
	}
	return page
}

// listQuery is what a request for a list asks for.
type listQuery struct {
	name, namespace, cluster, after string
	problems, problemsFirst         bool
	limit                           int
}

func parseListQuery(values url.Values) (q listQuery, err error) {
	if err := onlyParameters(values, "name", "namespace", "cluster", "problems", "limit", "continue", "order"); err != nil {
		return q, err
	}
	q = listQuery{name: values.Get("name"), namespace: values.Get("namespace"), cluster: values.Get("cluster"), after: values.Get("continue")}
	if text := values.Get("problems"); text != "" {
		if q.problems, err = strconv.ParseBool(text); err != nil {
			return q, fmt.Errorf("problems: %q must be true or false", text)
		}
	}
	order := values.Get("order")
	if q.problemsFirst = order == "problems"; !q.problemsFirst && order != "" && order != "name" {
		return q, fmt.Errorf("order: %q must be name or problems", order)
	}
	if rank, _, _ := strings.Cut(q.after, "/"); q.problemsFirst && q.after != "" && !slices.Contains(ranks[:], rank+"/") {
		return q, fmt.Errorf("continue: %q is not what the page before gave", q.after)
	}
	q.limit, err = whereis.ParseLimit(values.Get("limit"))
	return q, err
}

// wants reports whether the query selects a service.
func (q listQuery) wants(s *answers.Summary) bool {
	return q.wantsName(s.Name) && (q.cluster == "" || slices.Contains(s.Clusters, q.cluster)) && (!q.problems || len(s.Problems) > 0)
}

func (q listQuery) wantsName(name string) bool {
	return strings.Contains(name, q.name) && (q.namespace == "" || strings.HasSuffix(name, "."+q.namespace))
}

// firstPage answers a query that selects and sorts by name alone. It decodes only the services on the page, and keeps nothing.
func (q listQuery) firstPage(feeds *feed.Set, silent func(cluster string) bool, known whereis.Knowledge) answers.Services {
	page := answers.Services{Services: []answers.Summary{}}
	names := slices.DeleteFunc(serviceNames(feeds, known.Declared), func(name string) bool { return !q.wantsName(name) })
	if len(names) > q.limit {
		names, page.Continue = names[:q.limit], names[q.limit-1]
	}
	known.Catalog = survey.ReadNamed(feeds, known.Declared, silent, names...)
	estate := whereis.New(known)
	for _, name := range names {
		page.Services = append(page.Services, estate.Summary(name))
	}
	return page
}

// ranks has the beginning of a service's position for each severity. The worst sorts first.
var ranks = [...]string{"2/", "1/", "0/"}

// position returns a text that sorts as the list does.
func (q listQuery) position(s *answers.Summary) string {
	if q.problemsFirst {
		return ranks[s.Severity()] + s.Name
	}
	return s.Name
}

// page selects a page from all services, which are sorted by name.
func (q listQuery) page(all []*answers.Summary) answers.Services {
	page := answers.Services{Services: []answers.Summary{}}
	selected := slices.DeleteFunc(slices.Clone(all), func(s *answers.Summary) bool { return !q.wants(s) })
	if q.problemsFirst {
		var by [len(ranks)][]*answers.Summary
		for _, s := range selected {
			by[s.Severity()] = append(by[s.Severity()], s)
		}
		selected = slices.Concat(by[2], by[1], by[0])
		page.Counts = &answers.ServiceCounts{Total: len(selected), Troubled: len(by[2]) + len(by[1]), Failing: len(by[2])}
	}
	for i, s := range selected {
		if len(page.Services) == q.limit {
			page.Continue = q.position(selected[i-1])
			break
		}
		if q.position(s) > q.after {
			page.Services = append(page.Services, *s)
		}
	}
	return page
}
