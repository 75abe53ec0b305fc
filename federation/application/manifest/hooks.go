package manifest

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
)

// The annotations of a hook.
const (
	// HookEvents has the events at which an object is applied, separated by commas.
	HookEvents = "pentad.dev/hook"
	// HookWeight has a whole number. Of the hooks of one event, those with lower numbers come first.
	HookWeight = "pentad.dev/hook-weight"
	// HookDelete has "succeeded", "failed" or both, separated by a comma.
	HookDelete = "pentad.dev/hook-delete"
)

// The events of hooks.
const (
	// PreInstall and PreUpgrade come before the release's other objects are applied, except for Namespaces and CRDs.
	PreInstall, PreUpgrade = "pre-install", "pre-upgrade"
	// PostInstall and PostUpgrade come when the other objects are applied. They needn't be ready.
	PostInstall, PostUpgrade = "post-install", "post-upgrade"
	// PostReady comes last, when the other objects are ready.
	PostReady = "post-ready"
)

// The words of HookDelete.
const (
	HookSucceeded = "succeeded"
	HookFailed    = "failed"
)

var hookAnnotations = []string{HookEvents, HookWeight, HookDelete}

// Hook is what the annotations of a hook say. An ordinary object has no events.
type Hook struct {
	Events []string
	Weight int
	// Delete has the words of HookDelete.
	Delete []string
}

// HookOf reads the annotations of a hook. It returns no error for an object that Render has returned.
func HookOf(object *unstructured.Unstructured) (hook Hook, err error) {
	for _, key := range hookAnnotations {
		value := ownAnnotation(object, key)
		text, isText := value.(string)

		switch {
		case value == nil:
		case !isText:
			err = fmt.Errorf("the annotation %s must be text; put its value in quotes", key)
		case key == HookEvents:
			hook.Events, err = words(key, text, PreInstall, PreUpgrade, PostInstall, PostUpgrade, PostReady)
		case hook.Events == nil:
			err = fmt.Errorf("the annotation %s has no effect without %s; add that, or remove it", key, HookEvents)
		case key == HookDelete:
			hook.Delete, err = words(key, text, HookSucceeded, HookFailed)
		default:
			if hook.Weight, err = strconv.Atoi(text); err != nil {
				err = fmt.Errorf(`the annotation %s is %.64q, but must be a whole number, such as "-5"`, key, text)
			}
		}
		if err != nil {
			return Hook{}, err
		}
	}
	return hook, nil
}

func ownAnnotation(object *unstructured.Unstructured, key string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(object.Object, "metadata", "annotations", key)
	return value
}

// words splits the value of an annotation at its commas.
func words(key, text string, allowed ...string) (found []string, _ error) {
	for word := range strings.SplitSeq(text, ",") {
		if word = strings.TrimSpace(word); !slices.Contains(allowed, word) {
			return nil, fmt.Errorf("the annotation %s has %.64q, but may only have these, separated by commas: %s",
				key, word, strings.Join(allowed, ", "))
		}
		if !slices.Contains(found, word) {
			found = append(found, word)
		}
	}
	return found, nil
}

// checkHook refuses wrong annotations, and hooks of kinds that must be in the cluster at all times.
func (c Content) checkHook(object *unstructured.Unstructured) error {
	hook, err := HookOf(object)
	if err != nil || hook.Events == nil {
		return err
	}

	early := slices.Contains([]string{"Namespace", "CustomResourceDefinition.apiextensions.k8s.io"}, kindOf(object))
	switch {
	case early:
		return fmt.Errorf("this kind is applied before all hooks; remove the annotation %s", HookEvents)
	case len(c.replicaPaths(object)) > 0:
		return fmt.Errorf("an object with replicas can't be a hook, because Pentad scales it; remove the annotation %s "+
			"(for pentad pack: helm.sh/hook), or move the object to an Application that you release first", HookEvents)
	}
	return nil
}

// changesHook reports whether two versions of an object differ in being a hook.
func changesHook(before, after *unstructured.Unstructured) bool {
	return (ownAnnotation(before, HookEvents) == nil) != (ownAnnotation(after, HookEvents) == nil)
}

// FirstHook returns the index of the first resource that is a hook, or -1.
func (c Content) FirstHook() int {
	for i, resource := range c.Resources {
		if !bytes.Contains(resource.Raw, []byte("hook")) { // much faster than parsing
			continue
		}
		if object, err := parse(resource.Raw); err == nil && ownAnnotation(object, HookEvents) != nil {
			return i
		}
	}
	return -1
}

// HasTurn reports whether a rendered object is to run at a site, as its annotation RunIn says.
func HasTurn(object *unstructured.Unstructured, site *v1alpha1.Site) bool {
	return hasTurn(orderedRun(object), unitOf(object), site)
}
