package apply

import (
	"cmp"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

// markAnnotation tells which run of a hook a Job or a Pod is.
const markAnnotation = "pentad.dev/hook-run"

// runTask starts a hook's Job or Pod, or looks at its result. It returns nil once the inventory says that it has succeeded.
func (r *hookRun) runTask(o *object, h hook, event string) error {
	mark := r.record.mark(event, h)
	ours := annotation(o.live, markAnnotation) == mark
	succeeded, failure := taskResult(o.live)

	if releaseKey(r.order.Next) == r.record.Release {
		return waiting("the %s hook waits while the release is tried", event)
	}
	if ours && failure != "" && r.record.Failed[mark] == "" {
		r.record.Failed = map[string]string{mark: short("the " + event + " hook has failed: " + failure + r.podReason(o))}
	}

	switch {
	case r.record.Failed[mark] != "":
		if ours && slices.Contains(h.Delete, manifest.HookFailed) && r.saveInventory() == nil {
			_ = r.delete(o) // the next pass tries again
		}
		return problem{application.Failed, r.record.Failed[mark]}
	case !ours:
		return r.startTask(o, mark, event)
	case !succeeded:
		return waiting("the %s hook is running%s", event, r.podReason(o))
	}

	r.record.Done = append(r.record.Done, mark)
	return r.saveInventory()
}

// taskResult says whether a Job or a Pod has succeeded, or why it has failed.
func taskResult(live *unstructured.Unstructured) (succeeded bool, failure string) {
	phase := text(live, "status", "phase")
	if failed := condition(live, "Failed"); failed != nil {
		return false, cmp.Or(text(failed, "message"), "see its logs")
	}
	if phase == "Failed" {
		return false, cmp.Or(text(live, "status", "message"), "see its logs")
	}
	return phase == "Succeeded" || condition(live, "Complete") != nil, ""
}

func (r *hookRun) podReason(o *object) string {
	if reason := r.inspectPods(o).reason; reason != "" {
		return "; " + reason
	}
	return ""
}

// startTask creates a task, after it has deleted an earlier one of the same name. It always returns an error, because the task isn't done.
func (r *hookRun) startTask(o *object, mark, event string) error {
	if o.live != nil {
		if err := r.removeTask(o); err != nil {
			return err
		}
	}

	r.inventory.add(o)
	e := r.inventory.Objects[o.id]
	e.Created = true // also in the place of an adopted one
	r.inventory.Objects[o.id] = e
	if err := r.saveInventory(); err != nil {
		return err
	}

	created, err := r.createTask(o, mark, nil)
	if apierrors.IsAlreadyExists(err) { // it lacks the label that the watch selects; with its entry, the next pass fetches it
		return waiting("the %s hook waits for an earlier object of this name", event)
	}
	if err != nil {
		return err
	}

	o.live = created
	o.watch.written(created)
	o.history.pods = podFindings{}
	r.config.Log.Info("started a hook", "application", r.app.name, "object", o.id, "event", event, "release", r.variant.Number)
	return waiting("the %s hook is running", event)
}

func (r *hookRun) createTask(o *object, mark string, dryRun []string) (*unstructured.Unstructured, error) {
	o.completed = false // so it gets no TTL, and can't vanish before its result is known
	o.prepare(r.app.name, 0, false)
	set(o.wanted, mark, "metadata", "annotations", markAnnotation)

	options := metav1.CreateOptions{FieldManager: manager, FieldValidation: metav1.FieldValidationStrict, DryRun: dryRun}
	return r.client(o).Create(r.as(o.namespace), o.wanted, options)
}

// mayReplace returns an error unless the application may delete the object that has a task's name.
func (r *hookRun) mayReplace(o *object) error {
	switch name, holds := owner(o.live); {
	case o.live == nil:
	case holds && name != r.app.name:
		return refused("metadata.name: the object belongs to the Application %s; remove it from one of the two", name)
	case name != r.app.name && r.order.Adopt != v1alpha1.AdoptIfSame && r.order.Adopt != v1alpha1.AdoptAlways:
		return refused("metadata.name: the hook's object exists already, and belongs to %s; delete it, or set spec.adopt to replace it",
			creator(o.live))
	case handsOff(o.live):
		return waiting("has the annotation %s; remove that to let the hook run", application.HandsOff)
	}
	return nil
}

// removeTask deletes a task. It returns nil once the task is gone, and none of its pods runs.
func (r *hookRun) removeTask(o *object) error {
	if err := r.mayReplace(o); err != nil {
		return err
	}

	if o.live.GetDeletionTimestamp() == nil {
		options := metav1.NewPreconditionDeleteOptions(string(o.live.GetUID()))
		options.PropagationPolicy = new(metav1.DeletePropagationForeground)
		if succeeded, _ := taskResult(o.live); succeeded {
			options.PropagationPolicy = new(metav1.DeletePropagationBackground)
		}
		if err := r.client(o).Delete(r.as(o.namespace), o.name, *options); ignoreNotFound(err) != nil {
			return err
		}
	}
	if err := r.fetch(o); err != nil || o.live == nil {
		return err
	}
	return waiting("the hook waits until an earlier object of this name is deleted")
}

// tryTask makes a dry run of a task. It also deletes the task if it has failed in an earlier attempt of the same release.
func (r *hookRun) tryTask(o *object, h hook) error {
	for _, event := range r.record.events() {
		mark := r.record.mark(event, h)
		if !r.due(event, h) || annotation(o.live, markAnnotation) != mark {
			continue
		}
		if _, failure := taskResult(o.live); failure != "" {
			if err := r.removeTask(o); err != nil {
				return err
			}
		}
	}

	key := hash(o.declared)
	if o.history.passed == key {
		return nil
	}
	_, err := r.createTask(o, "", dryRunAll)
	if apierrors.IsAlreadyExists(err) { // the API server says so after all other checks
		if err = r.fetch(o); err == nil {
			err = r.mayReplace(o)
		}
	}
	if err == nil {
		o.history.passed = key
	}
	return err
}
