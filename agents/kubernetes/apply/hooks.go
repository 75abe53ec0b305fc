package apply

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

// maxHookRecords limits inventory.Hooks.
const maxHookRecords = 4

// hook is an object that is applied at some events of a release. A task is a hook that runs to its end: a Job or a Pod.
type hook struct {
	manifest.Hook
	id       string // from placedID
	declared *unstructured.Unstructured
}

func (h hook) isTask() bool { return (&object{id: h.id}).is(kindJob, "Pod") }

// lasts reports whether a hook stays in the cluster when its tasks have succeeded.
func (h hook) lasts() bool { return !slices.Contains(h.Delete, manifest.HookSucceeded) }

// splitHooks separates the hooks of a release from its other objects. It sorts them by weight. Of equal weights, tasks come last.
func splitHooks(all []*unstructured.Unstructured) (ordinary []*unstructured.Unstructured, hooks []hook) {
	for _, declared := range all {
		if read, _ := manifest.HookOf(declared); read.Events != nil { // Render has checked the annotations
			hooks = append(hooks, hook{Hook: read, id: placedID(declared), declared: declared})
		} else {
			ordinary = append(ordinary, declared)
		}
	}

	rank := func(h hook) int {
		if h.isTask() {
			return 100
		}
		return (&object{id: h.id}).stage()
	}
	slices.SortStableFunc(hooks, func(a, b hook) int {
		return cmp.Or(cmp.Compare(a.Weight, b.Weight), rank(a)-rank(b), cmp.Compare(a.declared.GetName(), b.declared.GetName()))
	})
	return ordinary, hooks
}

// hookRecord says how far the hooks of one release have come in this cluster.
type hookRecord struct {
	Release string `json:"release"`
	// Install selects the install hooks instead of the upgrade hooks. Installed says that the cluster needs them no more.
	Install   bool `json:"install,omitempty"`
	Installed bool `json:"installed,omitempty"`
	// Applied says that the hooks before the release have succeeded once.
	Applied bool `json:"applied,omitempty"`
	// Done has the marks of the tasks that have succeeded, and Failed the messages of those that have failed, by mark.
	Done   []string          `json:"done,omitempty"`
	Failed map[string]string `json:"failed,omitempty"`
}

// events returns the events of a release, in their order.
func (r *hookRecord) events() []string {
	if r.Install {
		return []string{manifest.PreInstall, manifest.PostInstall, manifest.PostReady}
	}
	return []string{manifest.PreUpgrade, manifest.PostUpgrade, manifest.PostReady}
}

// mark identifies one run of a task.
func (r *hookRecord) mark(event string, h hook) string { return hash([]string{r.Release, event, h.id}) }

// releaseKey identifies a release. Its number alone could come again after a restore.
func releaseKey(v *v1alpha1.Variant) string {
	if v == nil {
		return ""
	}
	return fmt.Sprintf("%d/%.16s", v.Number, v.Digest)
}

// hookRecord returns the record of a release, or a new one that the inventory doesn't have yet.
func (p *pass) hookRecord(v *v1alpha1.Variant, objects []*object) (*hookRecord, error) {
	records := p.inventory.Hooks
	for _, r := range records {
		if r.Release == releaseKey(v) {
			return r, nil
		}
	}

	r := &hookRecord{Release: releaseKey(v)}
	if len(records) > 0 {
		last := records[len(records)-1]
		r.Install = last.Install && !last.Installed
		return r, nil
	}

	// An earlier release without hooks, or Helm, may have installed the application.
	for _, e := range p.inventory.Objects {
		if e.Role == roleRun {
			return r, nil
		}
	}
	for _, o := range objects {
		if o.err != nil || len(manifest.PodSpecs(o.declared)) == 0 && !manifest.MayHoldData(o.declared) {
			continue
		}
		existing := &object{place: o.place, resource: o.resource}
		if err := p.fetch(existing); err != nil || existing.live != nil {
			return r, err
		}
	}
	r.Install = true
	return r, nil
}

// keepRecord adds a record to the inventory, and drops the oldest one that the running release doesn't need.
func (p *pass) keepRecord(r *hookRecord) {
	i := &p.inventory
	if slices.Contains(i.Hooks, r) {
		return
	}

	i.Hooks = append(i.Hooks, r)
	if len(i.Hooks) > maxHookRecords {
		oldest := slices.IndexFunc(i.Hooks, func(r *hookRecord) bool { return r.Release != releaseKey(p.order.Run) })
		i.Hooks = slices.Delete(i.Hooks, oldest, oldest+1)
	}
}

// hookRun goes through the hooks of one variant during a pass.
type hookRun struct {
	*pass
	variant *v1alpha1.Variant
	role    role
	hooks   []hook
	objects []*object // those that aren't hooks
	record  *hookRecord
	planned map[string]*object // by hook.id
	open    []openWebhook
}

// apply plans a variant and carries it out, with its hooks. It returns all objects that the variant needs.
func (p *pass) apply(v *v1alpha1.Variant, as role) []*object {
	objects := p.plan(*v, as)
	if as == roleRun {
		p.lent = p.reserve(objects)
	}
	write := p.converge
	if as == roleRun && p.rollingBack() {
		write = p.revert
	}

	r, err := p.render(*v)
	if err != nil {
		write(objects)
		return objects
	}

	open := p.openWebhooks(objects, objects)
	if len(r.hooks) > 0 {
		run := &hookRun{pass: p, variant: v, role: as, hooks: r.hooks, objects: objects, planned: map[string]*object{}}
		objects = p.applyWithHooks(run, slices.Clone(objects), write)
		open = append(open, run.open...)
	} else {
		write(objects)
		if n := len(p.inventory.Hooks); n > 0 && as == roleRun && !slices.ContainsFunc(objects, (*object).unapplied) {
			p.inventory.Hooks[n-1].Installed = true
		}
	}
	p.closeWebhooks(open, objects)
	return objects
}

func (p *pass) applyWithHooks(run *hookRun, objects []*object, write func([]*object)) []*object {
	var err error
	if run.record, err = p.hookRecord(run.variant, objects); err != nil {
		return append(objects, run.obstacle(err))
	}

	if run.role == roleRun && p.rollingBack() {
		for _, h := range run.hooks {
			if run.applies(h) && h.lasts() && !h.isTask() && run.leads() {
				objects = append(objects, run.plan(h))
			}
		}
		slices.SortStableFunc(objects, byStage)
		write(objects)
		return append(objects, run.resting()...)
	}

	p.keepRecord(run.record)
	waits := run.sequence(objects)
	for _, h := range run.hooks {
		if o := run.planned[h.id]; o != nil {
			objects = append(objects, o)
		}
	}
	if waits != nil && !errors.Is(waits, errHookWaits) {
		objects = append(objects, run.obstacle(waits))
	}
	return append(objects, run.resting()...)
}

// errHookWaits says that a hook isn't finished. The hook's own object has the reason.
var errHookWaits = waiting("waits for a hook")

// obstacle returns an object that reports an error about the whole release.
func (r *hookRun) obstacle(err error) *object {
	return &object{id: "Release//" + v1alpha1.ReleaseName(r.app.name, r.variant.Number), role: r.role, err: err}
}

// sequence applies the hooks and the other objects in their order, as far as it can without waiting. It returns why it has stopped.
func (r *hookRun) sequence(objects []*object) error {
	events := r.record.events()

	if err := r.before(events[0], objects); err != nil {
		// A task can also come late, with a new cell. Then it holds only new objects, so that the others can be scaled.
		if r.record.Applied {
			r.converge(slices.DeleteFunc(slices.Clone(objects), func(o *object) bool { return o.live == nil }))
		} else {
			r.converge(slices.Concat(objects, r.supports(events[0]), []*object{r.obstacle(err)})) // only corrects drift
		}
		return err
	}
	r.record.Applied = true
	r.converge(objects)

	if r.role != roleRun || r.order.Partition > 0 || !r.leads() || slices.ContainsFunc(objects, (*object).unapplied) {
		return nil
	}
	if err := r.phase(events[1]); err != nil {
		return err
	}
	r.record.Installed = true

	if r.pending(events[2]) && r.outcome(r.variant.ReleaseRef, objects).Health != application.Ready {
		return waiting("its %s hooks wait until the other objects are ready", events[2])
	}
	return r.phase(events[2])
}

// before carries out the event that precedes the release's objects. No task starts unless those have passed their dry run.
func (r *hookRun) before(event string, objects []*object) error {
	switch pending := r.pending(event); {
	case !r.leads() && pending:
		return waiting("its %s hooks don't run, because a later release has arrived", event)
	case !r.leads():
		return nil
	case !pending && r.record.Applied:
		return r.phase(event)
	}

	all := slices.Concat(objects, r.supports(event))
	r.check(all)
	if slices.ContainsFunc(all, (*object).blocks) {
		return errHookWaits
	}

	first := slices.DeleteFunc(slices.Clone(objects), func(o *object) bool { return o.stage() > 0 })
	if slices.ContainsFunc(first, (*object).blocksHooks) {
		r.converge(first)
		r.again = true
		if !slices.ContainsFunc(first, (*object).blocksHooks) {
			r.app.wake.send()
		}
		return waiting("its %s hooks wait for Namespaces and CRDs", event)
	}

	if err := r.phase(event); err != nil {
		return err
	}
	for _, o := range objects {
		o.needs = nil // the hooks may have brought it
	}
	return nil
}

// blocks reports whether an object has an error that keeps its release from being applied.
func (o *object) blocks() bool { return o.err != nil && o.blocksHooks() && !o.awaitsConversion() }

// blocksHooks reports whether later hooks must wait for an object. Drift doesn't hold them.
func (o *object) blocksHooks() bool { return o.unapplied() && o.action != correct && !handsOff(o.live) }

// leads reports whether this variant controls the hooks. Beside a canary, the later release does, because both may have the same ones.
func (r *hookRun) leads() bool {
	if r.role == roleCanary {
		return r.variant.Number > r.order.Run.Number
	}
	return r.order.Canary == nil || r.order.Canary.Number <= r.variant.Number
}

// applies reports whether a hook has one of the release's events.
func (r *hookRun) applies(h hook) bool {
	return slices.ContainsFunc(r.record.events(), func(event string) bool { return slices.Contains(h.Events, event) })
}

// due reports whether a hook is a task that has yet to succeed at an event.
func (r *hookRun) due(event string, h hook) bool {
	return h.isTask() && slices.Contains(h.Events, event) && !slices.Contains(r.record.Done, r.record.mark(event, h)) &&
		!slices.Contains(r.inventory.Elsewhere, hookKey(r.variant, h.id))
}

func (r *hookRun) pending(event string) bool {
	return slices.ContainsFunc(r.hooks, func(h hook) bool { return r.due(event, h) })
}

// needed reports whether an event applies a hook that isn't a task. One that doesn't last exists only for the tasks.
func (r *hookRun) needed(event string, h hook, pending bool) bool {
	return !h.isTask() && slices.Contains(h.Events, event) && (h.lasts() || pending)
}

// supports returns the objects of an event that aren't tasks.
func (r *hookRun) supports(event string) (objects []*object) {
	pending := r.pending(event)
	for _, h := range r.hooks {
		if r.needed(event, h, pending) && r.leads() {
			objects = append(objects, r.plan(h))
		}
	}
	return objects
}

// phase applies the hooks of an event one by one. It returns nil when all are applied, and their tasks have succeeded.
func (r *hookRun) phase(event string) error {
	pending := r.pending(event)
	for _, h := range r.hooks {
		switch {
		case r.needed(event, h, pending):
			o := r.plan(h)
			if o.needs = nil; o.err == nil {
				r.converge([]*object{o})
			}
			if o.blocksHooks() {
				return errHookWaits
			}
		case r.due(event, h):
			o := r.plan(h)
			if o.err == nil {
				o.err = r.runTask(o, h, event)
			}
			if o.err != nil {
				return errHookWaits
			}
			delete(r.planned, h.id)
		}
	}

	if pending { // the next pass no longer plans what doesn't last, and so prunes it
		r.app.wake.send()
	}
	return nil
}

// plan returns the object of a hook, the same one throughout a pass.
func (r *hookRun) plan(h hook) *object {
	if o := r.planned[h.id]; o != nil {
		return o
	}

	o := &object{id: manifest.ID(h.declared), role: r.role, declared: h.declared}
	if o.err = r.locate(o); o.err == nil && !h.isTask() {
		o.err = r.decide(o)
	}
	if r.role != roleNext {
		r.open = append(r.open, r.openWebhooks([]*object{o}, r.objects)...)
	}
	r.planned[h.id] = o
	return o
}

// resting returns a placeholder for each hook that lasts but wasn't planned, so that pruning keeps it.
func (r *hookRun) resting() (objects []*object) {
	for _, h := range r.hooks {
		if r.planned[h.id] == nil && h.lasts() {
			// Without a namespace, one of the two IDs is right, depending on the kind.
			objects = append(objects, &object{id: h.id, role: r.role}, &object{id: manifest.ID(h.declared), role: r.role})
		}
	}
	return objects
}

// planNext returns the objects of the release that is only tried, with its hooks. Their tasks have had their dry run.
func (p *pass) planNext(v *v1alpha1.Variant) []*object {
	objects := p.plan(*v, roleNext)
	r, err := p.render(*v)
	if err != nil || len(r.hooks) == 0 {
		return objects
	}

	run := &hookRun{pass: p, variant: v, role: roleNext, hooks: r.hooks, planned: map[string]*object{}}
	if run.record, err = p.hookRecord(v, objects); err != nil {
		return append(objects, run.obstacle(err))
	}
	run.record.Failed = nil // a release that is tried again gets another attempt

	for _, h := range r.hooks {
		if !run.applies(h) {
			continue
		}
		o := run.plan(h)
		if o.err == nil && h.isTask() {
			o.err = run.tryTask(o, h)
		}
		objects = append(objects, o)
	}
	return objects
}
