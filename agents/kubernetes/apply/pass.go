package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

const contentTimeout = 15 * time.Second

// pass compares one application with the cluster once, and does what can be done without waiting.
type pass struct {
	*Applier
	ctx       context.Context
	app       *app
	order     application.Order
	inventory inventory
	slow      *time.Timer // frees the worker's slot

	// releases and interests have what this pass used. The application keeps only those.
	releases  map[string]*release
	interests map[interest]bool
	unknown   string // why the reports may be out of date
	again     bool   // something is unfinished that no watch will announce

	// lent has the autoscalers whose minimum the agent has failed to restore.
	lent []*object

	// Pruning keeps what these use.
	stuck   []*object                              // objects that a rollback can't change, or that pruning waits for
	orphans []*object                              // objects whose entries have the mark Left
	pods    map[string][]unstructured.Unstructured // by namespace
}

// release is a rendered variant.
type release struct {
	content        manifest.Content
	objects        []*unstructured.Unstructured
	hooks          []hook // they aren't among the objects
	configurations configurations
	offTurn        []manifest.OffTurn
}

// pass returns the application's reports, and whether to look again later. It frees the slot that the caller has taken.
func (a *Applier) pass(ctx context.Context, app *app) (map[string]application.Report, bool) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	free := sync.OnceFunc(func() { <-a.slots })
	defer free()
	p := &pass{Applier: a, ctx: ctx, app: app, releases: map[string]*release{}, interests: map[interest]bool{}}
	p.pods = map[string][]unstructured.Unstructured{}
	p.slow = time.AfterFunc(a.pace.hangsAfter(), free)
	defer p.slow.Stop()
	defer a.watches.keep(app, p.interests)

	a.mu.Lock()
	orders, last, outage := maps.Clone(app.orders), app.reports, a.outage
	a.mu.Unlock()
	err := errors.New(outage)
	if outage == "" {
		err = p.loadInventory(orders[app.name])
	}
	if err != nil {
		maps.Copy(p.interests, app.interests)
		return unknownReports(orders, last, describe(err).message), true
	}
	reports := p.carryOut(orders)
	app.releases = p.releases
	app.lookups.finish(app.wake)
	maps.DeleteFunc(app.histories, func(_ string, h *history) bool { return time.Since(h.used) > 24*time.Hour })
	return reports, p.again
}

// unknownReports repeats the last reports with a reason to distrust them.
func unknownReports(orders map[string]application.Order, last map[string]application.Report, why string) map[string]application.Report {
	reports := map[string]application.Report{}
	for key, order := range orders {
		reports[key] = application.Report{UID: order.UID, Order: order.Hash(), Unknown: why}
	}
	for key, report := range last {
		if report.Order == reports[key].Order {
			report.Unknown = why
			reports[key] = report
		}
	}
	return reports
}

func (p *pass) carryOut(orders map[string]application.Order) map[string]application.Report {
	removing := map[string]bool{}
	for _, order := range orders {
		removing[order.UID] = removing[order.UID] || order.Remove
	}
	reports := map[string]application.Report{}
	for key, order := range orders {
		p.order = order
		report := application.Report{UID: order.UID, Order: order.Hash()}
		if order.Remove {
			p.remove(&report)
		} else if !removing[order.UID] {
			p.deploy(&report)
		}
		report.Unknown = p.unknown
		reports[key] = report
	}
	if _, ordered := orders[p.app.name]; !ordered && p.inventory.stored != nil && !removing[p.inventory.UID] {
		reports[p.app.name] = application.Report{UID: p.inventory.UID}
	}
	return reports
}

// deploy carries out an order to run. What runs comes first, so that a problem of the next release doesn't delay it.
func (p *pass) deploy(report *application.Report) {
	p.inventory.follow(p.order.Assignment)
	p.followTurns()

	var run, canary, next, pulls []*object
	if v := p.order.Run; v != nil {
		run = p.apply(v, roleRun)
		report.Run, report.Services = p.outcome(v.ReleaseRef, run), services(run)
		for _, o := range p.lent {
			addProblem(report.Run, o.id, o.err.Error())
		}
		report.Run.Findings = p.findings(*v, run)
		if v := p.order.Canary; v != nil {
			canary = p.apply(v, roleCanary)
			report.Canary = p.outcome(v.ReleaseRef, canary)
		}
	}
	if v := p.order.Next; v != nil {
		next = p.planNext(v)
		p.check(next)
		p.checkQuotas(next)
		report.Next = p.outcome(v.ReleaseRef, p.checkReferences(next, run))
	}
	switch {
	case p.order.Pull && p.order.Next != nil:
		pulls, report.Pull = p.pull(p.order.Next.ReleaseRef, next)
	case p.order.Pull && p.order.Run != nil:
		pulls, report.Pull = p.pull(p.order.Run.ReleaseRef, run)
	}
	p.pruneUnused(report, slices.Concat(run, canary), pulls)
	report.Holds = p.holds(run)
}

// render returns the objects of a variant. They are shared between passes.
func (p *pass) render(v v1alpha1.Variant) (*release, error) {
	key := hash(v)
	if p.releases[key] == nil {
		p.releases[key] = p.app.releases[key]
	}
	if r := p.releases[key]; r != nil {
		return r, nil
	}
	ctx, cancel := context.WithTimeout(p.ctx, contentTimeout)
	defer cancel()
	content, err := p.config.Content(ctx, p.app.name, v.Digest)
	if err != nil {
		return nil, waiting("fetch release %d from the servers: %v", v.Number, err)
	}
	objects, err := content.Render(v)
	if err != nil {
		return nil, refused("%v", err)
	}
	if content.Cells != nil && (v.Site == nil || len(v.Site.Cells) == 0) {
		return nil, refused("release %d is for cells, and the cluster has none of them: check spec.placement", v.Number)
	}

	p.releases[key] = newRelease(content, objects)
	p.releases[key].offTurn, _ = content.OffTurn(v) // it renders the same objects
	return p.releases[key], nil
}

// as returns the context for one request by a namespace's deployer.
func (p *pass) as(namespace string) context.Context {
	p.slow.Reset(p.pace.hangsAfter())
	return p.cluster.asDeployer(p.ctx, namespace)
}

// read returns a watch and one of its objects, or nil. A change of that object causes another pass.
func (p *pass) read(of scope, at place) (*watch, *unstructured.Unstructured, error) {
	w := p.watches.subscribe(p.app, of, at)
	p.interests[interest{w, at}] = true
	object, err := w.get(p.ctx, at)
	switch {
	case err == nil:
		return w, object, nil
	case apierrors.IsNotFound(err):
		return w, nil, errNoKind
	case !apierrors.IsForbidden(err):
		err = fmt.Errorf("watch %s: %w", of.resource.GroupResource(), err)
		p.unknown = short(err.Error())
	}
	return w, nil, err
}

// services returns the catalog's names for the Services among the objects.
func services(objects []*object) (names []string) {
	for _, o := range objects {
		if o.is("Service") {
			names = append(names, o.name+"."+o.namespace)
		}
	}
	slices.Sort(names)
	return names
}
