// Package application runs Applications. It is the shell around package rollout, which makes the decisions: it gathers reports, placement
// and the content of releases, and limits how often the status is written.
package application

import (
	"context"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/placement"
	"pentad.dev/pentad/federation/application/rollout"
	"pentad.dev/pentad/federation/internal/contract"
)

const (
	// Silence and time cause no event, so the leader looks again after busyInterval during a rollout, and otherwise after idleInterval.
	busyInterval = time.Second
	idleInterval = 5 * time.Second
	// A rollout that has waited for reports for longWait counts as idle. Otherwise the work for a queue of them would grow with its square.
	longWait = 10 * time.Second
	// Those times are rounded down to a tick, so that many applications share one wake-up.
	tick = 250 * time.Millisecond
	// Conditions are written when they have differed for conditionDelay. A new message alone is written at most once in messageInterval.
	conditionDelay  = 2 * time.Second
	messageInterval = 30 * time.Second
	// refusalPause is the time after which a refused Release is proposed again.
	refusalPause = 30 * time.Second
	// hearingAge is for how long all applications share one answer about which clusters are heard.
	hearingAge = 100 * time.Millisecond
)

// Kind is the behaviour of Applications.
var Kind = contract.Kind[*v1alpha1.Application]{
	Admit: admit, Step: step, Act: act, Tend: tend, Records: records, Open: open,
	Owns:   map[string]contract.Fate{v1alpha1.KindRelease: contract.Deleted},
	Report: application.KindReport,
	Watches: []string{
		v1alpha1.KindEstate, v1alpha1.KindCenter, v1alpha1.KindCluster, v1alpha1.KindUnitization, v1alpha1.KindSwitchover, v1alpha1.KindTrafficShift,
		v1alpha1.KindRecovery,
	},
}

func open(env contract.Env) contract.Controller[*v1alpha1.Application] {
	c, shared := explainer(env), &hearing{}
	c.NewReconciler = func() contract.Reconciler[*v1alpha1.Application] {
		return (&reconciler{env: env, hearing: shared, checker: newChecker(env)}).reconcile
	}
	return c
}

// hearing remembers which clusters the server hears, because the answer reads all feeds.
type hearing struct {
	mu            sync.Mutex
	at            time.Time
	heard, silent func(string) bool
}

func (h *hearing) get(env contract.Env, now time.Time) (heard, silent func(string) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Sub(h.at) >= hearingAge {
		h.at, h.heard, h.silent = now, env.Heard(), env.Silent()
	}
	return h.heard, h.silent
}

// reconciler decides the steps of one Application during one term.
type reconciler struct {
	env     contract.Env
	hearing *hearing
	checker *checker
	watch   rollout.Watch
	library library
	decoded []*decodedReport
	// seen is what the division knew of each cluster at the time looked.
	seen   map[string]placement.Seen
	looked time.Time
	// differs is since when the conditions have been out of date, and written when only they were last proposed.
	differs, written time.Time
	// created says that the last result had a Release. refusal is why one was refused, at the time refused.
	created bool
	refusal string
	refused time.Time
}

type request = contract.Request[*v1alpha1.Application]

func (c *reconciler) reconcile(_ context.Context, r request) (contract.Result, error) {
	o, created := r.Object, c.created
	c.created = false
	if r.Refusal != "" {
		if !created {
			return stall(r, "the next step was refused: "+r.Refusal), nil
		}
		c.refusal, c.refused = r.Refusal, r.Now
	}
	releases := c.library.open(r)
	world, plan := c.observe(r, releases)
	if world.Digest != "" && world.Digest != o.Status.Release.Digest && r.Now.Sub(c.refused) < refusalPause {
		world.Digest, world.Problem = o.Status.Release.Digest, "the new release can't be stored: "+c.refusal
	}
	next := c.watch.Next(o, world)
	if next.Release.Number > 0 && v1alpha1.EstateLevel(r.View.Lookup()) >= v1alpha1.VolumesLevel {
		next.Volumes = placement.Volumes(releases.input(next.Release), next)
	}
	if releases.err != nil {
		return stall(r, releases.err.Error()), nil
	}
	result := contract.Result{RequeueAfter: idleInterval}
	if rollout.Decides(o.Status, *next) {
		result.Status, c.differs, c.written = next, time.Time{}, time.Time{}
	} else if c.due(&o.Status, next, r.Now) {
		result.Status, result.Waits, c.written = next, true, r.Now
	}
	if c.created = next.Releases != o.Status.Releases; c.created {
		result.Owned = []v1alpha1.Object{releases.create(next.Release)}
	}
	queued := rollout.AwaitsReports(next) && r.Now.Sub(next.Rollout.Since.Time) >= longWait
	if next.Rollout != nil && !queued || next.Phase == v1alpha1.ApplicationRollingBack || r.Now.Sub(c.differs) < conditionDelay {
		result.RequeueAfter = busyInterval
	}
	result.RequeueAfter -= r.Now.Sub(r.Now.Truncate(tick))
	if plan.Next.After(r.Now) {
		result.RequeueAfter = min(result.RequeueAfter, plan.Next.Sub(r.Now))
	}
	return result, nil
}

// stall says in the status why the leader can't go on.
func stall(r request, why string) contract.Result {
	result := contract.Result{RequeueAfter: idleInterval}
	if next := rollout.Stall(r.Object, why, r.Now); next.Message != r.Object.Status.Message {
		result.Status, result.Waits = next, true
	}
	return result
}

// due reports whether new conditions are worth an entry in the log. Ready becomes True at once, because people wait for it.
func (c *reconciler) due(old, next *v1alpha1.ApplicationStatus, now time.Time) bool {
	alike := slices.EqualFunc(old.Conditions, next.Conditions, func(a, b metav1.Condition) bool { return a.Status == b.Status && a.Reason == b.Reason })
	if alike && old.Message == next.Message {
		c.differs = time.Time{}
		return false
	}
	if c.differs.IsZero() {
		c.differs = now
	}
	return meta.IsStatusConditionTrue(next.Conditions, v1alpha1.ConditionReady) ||
		now.Sub(c.differs) >= conditionDelay && (!alike || now.Sub(c.written) >= messageInterval)
}
