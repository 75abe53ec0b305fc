package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"

	"pentad.dev/pentad/agents/exports"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// lookEvery is how often the source looks whether an outage of Nodes is over.
const lookEvery = 10 * time.Second

// remindEvery is how often events are repeated whose reason still holds. By default, Kubernetes deletes events after an hour.
const remindEvery = 30 * time.Minute

// Settings are those of a source of type kubernetes. It has no fields of its own.
type Settings struct {
	// Connection is the agent's, from the section kubernetes of its configuration.
	Connection *Connection `json:"-"`
	// Others are the exports of other clusters; nil: nothing is said about conflicts.
	Others *exports.Follower `json:"-"`
}

var _ source.Settings = (*Settings)(nil)

// Type is source.Settings'.
func (*Settings) Type() string { return "kubernetes" }

// Validate is source.Settings'.
func (*Settings) Validate(*field.Path) field.ErrorList { return nil }

// New is source.Settings'.
func (s *Settings) New(env source.Environment) (source.Source, error) {
	if s.Connection == nil {
		return nil, errors.New("source " + env.Name + ": a source of type kubernetes needs a connection")
	}
	path := ""
	if env.Dir != "" {
		path = filepath.Join(env.Dir, "exports-"+env.Name+".json")
	}
	return &Source{
		connection: s.Connection, selection: &selection{cluster: env.Cluster, path: path, log: env.Log}, intent: env.Intent, log: env.Log,
		others: s.Others, name: env.Name,
	}, nil
}

// Source reads the Services that a Kubernetes cluster exports. It is a source.Source.
type Source struct {
	name       string
	connection *Connection
	selection  *selection
	// intent is nil if nobody says what Cluster.spec.exports is.
	intent source.Intent
	others *exports.Follower
	log    *slog.Logger

	mu sync.Mutex
	// problems are why ServiceExports export nothing.
	problems []ExportProblem
}

var _ source.Source = (*Source)(nil)

// ExportProblem is why a ServiceExport exports nothing, for the agent's status page.
type ExportProblem struct {
	// Export is its namespace and name.
	Export string `json:"export"`
	Reason string `json:"reason"`
	Error  string `json:"error"`
}

// Run reads until ctx is done. It hands nothing over before it knows all objects and what the Cluster exports.
func (s *Source) Run(ctx context.Context, out source.Sink) error {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	seen := newChanges()
	synced, stop, err := seen.follow(s.connection)
	if err != nil {
		return fmt.Errorf("the informers have stopped: %w", err)
	}
	defer stop()
	s.connection.programs.notify(seen.pod)
	defer s.connection.programs.notify(nil)
	complete := make(chan struct{})
	running.Go(func() {
		if cache.WaitFor(ctx, "", synced...) {
			close(complete)
		}
	})
	conditions := &conditionWriter{
		cluster: s.selection.cluster, connection: s.connection, others: s.others, log: s.log, refusals: rate.Sometimes{Interval: time.Minute},
		verdicts: map[cache.ObjectName]verdict{}, due: map[cache.ObjectName]time.Time{},
	}
	s.selection.allowed = conditions.allow
	running.Go(func() { conditions.run(ctx) })
	if s.intent == nil {
		seen.selects(labels.Nothing())
	} else {
		if stored := s.selection.stored(); stored != nil {
			seen.selects(stored)
		}
		running.Go(func() {
			s.intent.Read(ctx, func(b feed.Batch) {
				if selected := s.selection.heed(b); selected != nil {
					seen.selects(selected)
				}
			})
		})
	}
	r := &reading{source: s, out: out, seen: seen, conditions: conditions, events: s.connection.Events(ctx), translator: newTranslator(objects{
		services: s.connection.Services.GetIndexer(), slices: s.connection.EndpointSlices.GetIndexer(),
		namespaces: s.connection.Namespaces.GetIndexer(), nodes: s.connection.Nodes.GetIndexer(), exports: s.connection.ServiceExports.GetIndexer(),
		pods: s.connection.Pods.GetIndexer(), programs: &s.connection.programs,
	})}
	r.translator.source = s.name
	return r.run(ctx, complete)
}

// reading is one Run of a Source.
type reading struct {
	source     *Source
	out        source.Sink
	seen       *changes
	conditions *conditionWriter
	translator *translator
	events     record.EventRecorder
	// invalid are the records that were left out, with what is wrong.
	invalid map[string]error
	// selects is true once it is known what the Cluster exports.
	selects bool
	// reminded is when all events were last repeated.
	reminded time.Time
}

func (r *reading) run(ctx context.Context, complete <-chan struct{}) error {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	answered := false
	r.problem()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.source.connection.access.news:
			r.problem()
			continue
		case <-complete:
			complete = nil
		case <-r.seen.news:
		case <-look.C:
			r.seen.node()
		}
		r.translator.now = time.Now()
		if answered {
			if err := r.hand(r.changes(), r.out.Apply); err != nil {
				return err
			}
			continue
		}
		if !r.ready() || complete != nil {
			continue
		}
		if err := r.begin(ctx); err != nil {
			return err
		}
		answered = true
	}
}

// ready takes the selection, and reports whether there is one.
func (r *reading) ready() bool {
	if taken := r.seen.take(); taken.selected != nil {
		r.translator.selected, r.selects = taken.selected, true
		r.problem()
	}
	return r.selects
}

// begin hands over the whole set.
func (r *reading) begin(ctx context.Context) error {
	if r.translator.look(); !r.translator.outage.began.IsZero() {
		last, err := r.out.Last(ctx)
		if err != nil {
			r.source.log.Warn("most Nodes are Unknown, and it isn't known which endpoints were ready before", "error", err)
		}
		r.translator.resume(last)
		r.problem()
	}
	return r.hand(r.translator.all(), r.out.Replace)
}

// changes translates what has changed.
func (r *reading) changes() []feed.Change {
	t, taken := r.translator, r.seen.take()
	var changes []feed.Change
	if taken.nodes { // first: Kubernetes changes the endpoints because of the Nodes
		changes = t.look()
		r.problem()
	}
	if taken.selected != nil {
		t.selected = taken.selected
		for _, key := range t.namespaces.ListKeys() {
			taken.namespaces[key] = true
		}
	}
	for namespace := range taken.namespaces {
		keys, _ := t.services.IndexKeys(cache.NamespaceIndex, namespace)
		for _, key := range keys {
			taken.services[objectName(key)] = nil
		}
	}
	for _, s := range t.slicesWith(taken.pods) {
		taken.slice(s)
	}
	for at, slices := range taken.services {
		changes = append(changes, t.update(at, slices)...)
	}
	return changes
}

// hand hands records over. One that the estate can't have is left out alone, and what the feed has of it stays.
func (r *reading) hand(changes []feed.Change, take func([]feed.Change) error) error {
	if len(changes) > 0 || r.invalid == nil {
		err := take(changes)
		invalid := map[string]error{}
		if errors.Is(err, model.ErrInvalid) {
			changes = slices.DeleteFunc(changes, func(c feed.Change) bool {
				if c.Value == nil {
					return false
				}
				wrong := model.Check(c.Kind, c.Key, c.Value)
				if wrong != nil {
					invalid[c.Kind+" "+c.Key] = wrong
				}
				return wrong != nil
			})
			err = take(changes)
		}
		if err != nil {
			return err
		}
		r.note(changes, invalid)
	}
	r.report()
	return nil
}

// note remembers which records are left out.
func (r *reading) note(good []feed.Change, invalid map[string]error) {
	before := len(r.invalid)
	for _, c := range good {
		delete(r.invalid, c.Kind+" "+c.Key)
	}
	changed := len(r.invalid) != before || len(invalid) > 0
	if r.invalid == nil {
		r.invalid = map[string]error{}
	}
	maps.Copy(r.invalid, invalid)
	if changed {
		r.problem()
	}
}

// problem tells the agent what keeps the source from reading.
func (r *reading) problem() {
	errs := []error{r.source.connection.access.problem(), r.translator.outage.problem()}
	if !r.selects {
		errs = append(errs, errors.New("no server has said yet what the Cluster exports: the agent waits, and what it exported before stays"))
	}
	for _, record := range slices.Sorted(maps.Keys(r.invalid)) {
		errs = append(errs, fmt.Errorf("endpoints are left out: %w", r.invalid[record]))
	}
	r.out.Problem(errors.Join(errs...))
}

// report passes on why Services aren't exported: to events of those that are selected, and to the conditions of ServiceExports and the
// status page.
func (r *reading) report() {
	if t := r.translator; t.now.Sub(r.reminded) > remindEvery {
		r.reminded, t.news = t.now, nil
		for at := range t.unfit {
			if s := get[corev1.Service](t.services, at.String()); s != nil {
				t.news = append(t.news, s)
			}
		}
	}
	for _, s := range r.translator.news {
		r.events.Event(s, corev1.EventTypeWarning, "NotExported", r.translator.unfit[cache.MetaObjectToName(s)])
	}
	r.translator.news = nil
	judged := r.translator.takeJudged()
	if len(judged) == 0 {
		return
	}
	delivered := r.out.Delivered()
	for at := range judged {
		why, there := r.translator.verdicts[at]
		if !there {
			r.conditions.judge(at, nil)
			continue
		}
		v := verdict{why: why, delivered: delivered, since: r.translator.now}
		if why == nil {
			v.service = &modelpb.Service{}
			if err := proto.Unmarshal(r.translator.said[at].service, v.service); err != nil {
				v.why = failedExport("the record can't be read: %s", err)
			}
		}
		r.conditions.judge(at, &v)
	}
	var problems []ExportProblem
	for at, why := range r.translator.verdicts {
		if why != nil {
			problems = append(problems, ExportProblem{Export: at.String(), Reason: string(why.reason), Error: why.message})
		}
	}
	slices.SortFunc(problems, func(a, b ExportProblem) int { return strings.Compare(a.Export, b.Export) })
	r.source.mu.Lock()
	defer r.source.mu.Unlock()
	r.source.problems = problems
}

// Status lists the ServiceExports that export nothing. Any goroutine may call it.
func (s *Source) Status() any {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.problems
}
