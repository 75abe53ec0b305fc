package registries

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/writer"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// retryAfter is the mean pause before a writer that has failed runs again, and before new credentials are tried again.
	retryAfter = 3 * time.Second
	// tryWithin limits the first list with new credentials.
	tryWithin = 5 * time.Minute
)

// exporting is a running export.
type exporting struct {
	// from is the part of the spec that it depends on.
	from v1alpha1.RegistrySpec
	// writer is nil if the Registry can't run.
	writer *writer.Writer
	open   func() (registry.Client, error)
	// renewed gets a value when the access changes.
	renewed chan struct{}
	stop    func()

	mu sync.Mutex
	// err is why the writer doesn't run. untried is why the new credentials aren't in use.
	err, untried error
}

// reconcileExport returns the state of the export, or nil if the cluster doesn't export. renewed says that the access has changed.
func (r *runner) reconcileExport(ctx context.Context, object *v1alpha1.Registry, renewed bool) *modelpb.ExportReport {
	from := object.Spec
	from.Cutover = nil
	if r.exporting != nil && !reflect.DeepEqual(r.exporting.from, from) {
		r.exporting.stop()
		r.exporting = nil
	}
	switch {
	case !from.ExportsFrom(r.cfg.Cluster):
		return nil
	case r.exporting == nil:
		r.exporting = r.startExport(ctx, object)
		r.exporting.from = from
	case renewed:
		signal(r.exporting.renewed)
	}
	return r.exporting.report()
}

func (r *runner) startExport(ctx context.Context, object *v1alpha1.Registry) *exporting {
	adapter, err := r.adapter(object)
	if err != nil {
		r.log.Error("can't export into the registry", "error", err)
		return &exporting{err: err, stop: func() {}}
	}
	open := r.opener(adapter, &object.Spec)
	e := &exporting{renewed: make(chan struct{}, 1), open: func() (registry.Client, error) {
		client, err := open()
		if err != nil {
			return nil, err
		}
		return guarded(client), nil
	}}
	e.writer = writer.New(writer.Config{
		Name: r.name, Estate: r.cfg.Estate, Cluster: r.cfg.Cluster, From: r.cfg.From, Spec: &object.Spec, Open: e.open,
		Catalog: r.cfg.Catalog, Active: r.cfg.Active, Pace: r.cfg.Pace, Log: r.cfg.Log,
	})
	e.stop = start(ctx, func(ctx context.Context) {
		for ctx.Err() == nil {
			stop := start(ctx, func(ctx context.Context) { r.write(ctx, e) })
			r.awaitNewCredentials(ctx, e)
			stop()
		}
	})
	r.log.Info("exporting into the registry", "type", object.Spec.Type, "addresses", object.Spec.Addresses)
	return e
}

// write runs the writer until ctx ends.
func (r *runner) write(ctx context.Context, e *exporting) {
	for ctx.Err() == nil {
		// The writer's status has the errors that Run returns, but not a panic.
		e.set(&e.err, nil)
		e.set(&e.err, registry.Guard(func() error { _ = e.writer.Run(ctx); return nil }))
		select {
		case <-ctx.Done():
		case <-r.retry():
		}
	}
}

// awaitNewCredentials returns when ctx ends, or when the access has changed and a client with it has read the agent's entries. The old
// client writes meanwhile (rule 17).
func (r *runner) awaitNewCredentials(ctx context.Context, e *exporting) {
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-e.renewed:
		case <-again:
		}
		err := registry.Guard(func() error { return e.try(ctx) })
		if e.set(&e.untried, err); err == nil {
			return
		}
		again = r.retry()
	}
}

func (r *runner) retry() <-chan time.Time {
	return time.After(r.cfg.Pace.Of(retryAfter/2 + rand.N(retryAfter)))
}

// try reads the agent's entries with a new client.
func (e *exporting) try(ctx context.Context) error {
	client, err := e.open()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, tryWithin)
	defer cancel()
	if w, ok := client.(registry.Writer); ok {
		_, err = w.Own(ctx)
	}
	return err
}

func (e *exporting) set(field *error, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	*field = err
}

func (e *exporting) report() *modelpb.ExportReport {
	report := &modelpb.ExportReport{}
	var failed error
	if e.writer != nil {
		status := e.writer.Status()
		report, failed = status.Report(), status.Err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.err != nil:
		report.State, report.Error = failure(e.err)
	case e.untried != nil && failed == nil:
		report.State, report.Error = modelpb.RegistryState_REGISTRY_STATE_FAILED, limited("the new credentials are not in use yet: "+e.untried.Error())
	case e.untried != nil && e.untried.Error() != failed.Error():
		report.Error = limited(fmt.Sprintf("%v; the new credentials are not in use yet: %v", failed, e.untried))
	}
	return report
}
