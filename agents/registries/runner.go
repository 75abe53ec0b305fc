package registries

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

// checkEvery is how often a runner reads its files and writes its report.
const checkEvery = time.Second

// runner runs the import and the export of one Registry. It has its own goroutine, so an adapter that hangs delays no other Registry.
type runner struct {
	cfg  *Config
	name string
	log  *slog.Logger
	// wake gets a value when wanted changes.
	wake chan struct{}
	// wanted is the newest version of the Registry, or nil if it is removed. reached is the version that runs. The Manager's lock guards both.
	wanted, reached *v1alpha1.Registry

	// access is what new clients are opened with.
	access   atomic.Pointer[access]
	reported atomic.Pointer[modelpb.RegistryReport]
	// importing and exporting are nil while the cluster doesn't do that. Only the runner's goroutine uses them.
	importing *importing
	exporting *exporting
}

// reconcile starts, replaces and stops the import and the export, and reports their states. A nil Registry is a removed one.
func (r *runner) reconcile(ctx context.Context, object *v1alpha1.Registry) {
	if object == nil {
		r.stop()
		r.cfg.Agent.RemoveSource(r.name)
		r.report(nil)
		r.log.Info("the Registry is removed from this cluster")
		return
	}
	now := r.cfg.readAccess(&object.Spec)
	was := r.access.Load()
	renewed := !reflect.DeepEqual(now, was)
	if renewed {
		r.access.Store(now)
		if now.mistake != "" {
			r.log.Error("can't use the settings for Registries", "error", now.mistake)
		}
	}
	report := &modelpb.RegistryReport{Registry: r.name, Uid: string(object.UID), Generation: object.Generation}
	report.Import = r.reconcileImport(ctx, object, renewed)
	report.Export = r.reconcileExport(ctx, object, renewed)
	shareLoss(report)
	r.report(report)
}

func (r *runner) report(report *modelpb.RegistryReport) {
	r.reported.Store(report)
	if err := r.cfg.Agent.ReportRegistry(r.name, report); err != nil {
		r.log.Error("can't write the report about the Registry", "error", err)
	}
}

// wait waits until the next reconcile is due. It returns false if ctx ends.
func (r *runner) wait(ctx context.Context) bool {
	select {
	case <-ctx.Done():
	case <-r.wake:
	case <-time.After(r.cfg.Pace.Of(checkEvery)):
	}
	return ctx.Err() == nil
}

// stop ends the import and the export. The feed and the exported entries stay.
func (r *runner) stop() {
	if r.importing != nil {
		r.importing.stop()
	}
	if r.exporting != nil {
		r.exporting.stop()
	}
	r.importing, r.exporting = nil, nil
}

// adapter returns the adapter of a Registry, or an error if this build can't run the Registry.
func (r *runner) adapter(object *v1alpha1.Registry) (registry.Adapter, error) {
	i := slices.IndexFunc(r.cfg.Adapters, func(a registry.Adapter) bool { return a.Type == object.Spec.Type })
	if i < 0 {
		return registry.Adapter{}, fmt.Errorf("spec.type: this agent has no adapter for %q: upgrade the agent", object.Spec.Type)
	}
	if errs := v1alpha1.ValidateRegistry(object); len(errs) > 0 {
		return registry.Adapter{}, errs.ToAggregate()
	}
	return r.cfg.Adapters[i], nil
}

// opener returns a function that opens a client with the newest credentials.
func (r *runner) opener(adapter registry.Adapter, spec *v1alpha1.RegistrySpec) func() (registry.Client, error) {
	return func() (registry.Client, error) {
		connection, err := r.access.Load().connection(spec, r.cfg)
		if err != nil {
			return nil, err
		}
		connection.Self, connection.Pace, connection.Log = r.cfg.Estate+"/"+r.cfg.Cluster+"/"+r.name, r.cfg.Pace, r.log
		return adapter.Open(connection)
	}
}

// start calls run in a goroutine. stop ends the context of run, and waits until run has returned.
func start(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(ctx)
	}()
	return func() { cancel(); <-done }
}

// signal puts a value into a channel of capacity 1, unless it has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
