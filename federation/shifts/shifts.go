package shifts

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/trafficshift"
	"pentad.dev/pentad/federation/internal/reconcile"
	"pentad.dev/pentad/federation/load"
)

// interval is the time between two steps of a Runner.
const interval = 250 * time.Millisecond

// Loads is the load that data planes report. *load.Reader implements it.
type Loads interface {
	Service(name string) load.Load
	InForce(revision uint64) bool
}

// Config holds the dependencies of a Runner. All fields must be set.
type Config struct {
	// View returns this server's copy of the declared objects.
	View func() intent.View
	// Feeds holds the intent and the clusters' feeds.
	Feeds *feed.Set
	Loads Loads
	// Silent returns a function that says which clusters the server doesn't hear now.
	Silent func() func(cluster string) bool
	// Leads reports whether this server is the leader. Propose proposes a command through it, and fails if it isn't.
	Leads   func() bool
	Propose func(context.Context, *intentpb.Command) (intent.Result, error)
	Log     *slog.Logger
}

// Validate reports whether a field is missing.
func (c Config) Validate() error {
	if c.View == nil || c.Feeds == nil || c.Loads == nil || c.Silent == nil || c.Leads == nil || c.Propose == nil || c.Log == nil {
		return errors.New("shifts: all fields of the configuration must be set")
	}
	return nil
}

// Runner watches shifts, and proposes their steps while its server leads.
type Runner struct {
	cfg        Config
	controller contract.Controller[v1alpha1.Object]
}

// New checks the configuration and returns a Runner.
func New(cfg Config) (*Runner, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	env := contract.Env{View: func() contract.View { return cfg.View() }, Feeds: cfg.Feeds, Loads: cfg.Loads, Silent: cfg.Silent}
	return &Runner{cfg: cfg, controller: trafficshift.Kind.Any().Open(env)}, nil
}

// Run watches the shifts until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { r.controller.Run(ctx) })
	var objects map[types.UID]*reconcile.Object
	for {
		view, kept := r.cfg.View(), map[types.UID]*reconcile.Object{}
		view.Range(v1alpha1.KindTrafficShift, "", func(stored *intent.Object) bool {
			if !r.cfg.Leads() {
				return false
			}
			uid := stored.Declared().GetUID()
			if kept[uid] = objects[uid]; kept[uid] == nil {
				kept[uid] = &reconcile.Object{UID: uid, Reconciler: r.controller.NewReconciler()}
			}
			kept[uid].Step(ctx, reconcile.Config{Propose: r.cfg.Propose, Log: r.cfg.Log}, view, stored)
			return true
		})
		objects = kept
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(interval):
		}
	}
}

// Explain returns the plan of a shift, or false if there is no such shift.
func (r *Runner) Explain(name string) (answers.Shift, bool) {
	view := r.cfg.View()
	stored, ok := view.Get(v1alpha1.KindTrafficShift, name)
	if !ok {
		return answers.Shift{}, false
	}
	return r.controller.Explain(view, stored.Declared(), answers.About{}).(answers.Shift), true
}
