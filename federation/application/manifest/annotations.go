package manifest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// The annotations that say how a workload belongs to cells. They count on the workload, and on its pod template.
const (
	// Inject is "true" on a workload whose pods get Pentad's sidecar. It is rendered for each cell.
	Inject = "pentad.dev/inject"
	// PerCell is "true" or "false" on a workload that differs from spec.perCell, and "true" on a claim that each cell has for itself.
	PerCell = "pentad.dev/per-cell"
	// RunIn has a Run.
	RunIn = "pentad.dev/run"
)

// Run says where a workload runs.
type Run string

// The values of Run.
const (
	// RunEverywhere includes the standby cells.
	RunEverywhere Run = "everywhere"
	// RunActive is for the cells that serve shards.
	RunActive Run = "active"
	// RunSingle is for one place in each unit.
	RunSingle Run = "single"
)

const kindCronJob, kindClaim = "CronJob.batch", "PersistentVolumeClaim"

var cellAnnotations = []string{Inject, PerCell, RunIn}

func kindOf(object *unstructured.Unstructured) string {
	return object.GroupVersionKind().GroupKind().String()
}

// annotationValues returns the values that an annotation has on an object and on its pod templates.
func annotationValues(object *unstructured.Unstructured, key string) (values []any) {
	for _, holder := range append(PodTemplates(object), object.Object) {
		if value, _, _ := unstructured.NestedFieldNoCopy(holder, "metadata", "annotations", key); value != nil {
			values = append(values, value)
		}
	}
	return values
}

// Annotation returns the value of an annotation on an object or its pod template, or "". Many charts have a value for only one of the two.
func Annotation(object *unstructured.Unstructured, key string) string {
	for _, value := range annotationValues(object, key) {
		if text, ok := value.(string); ok {
			return text
		}
	}
	return ""
}

// Injected reports whether a workload's pods get the sidecar.
func Injected(object *unstructured.Unstructured) bool { return Annotation(object, Inject) == "true" }

// RunOf returns where a workload runs in content with Cells.
func RunOf(object *unstructured.Unstructured) Run {
	switch declared := Annotation(object, RunIn); {
	case declared != "":
		return Run(declared)
	case kindOf(object) == kindCronJob:
		return RunSingle
	}
	return RunEverywhere
}

// changedAnnotation returns one of cellAnnotations that differs between two versions of an object, or "".
func changedAnnotation(before, after *unstructured.Unstructured) string {
	for _, key := range cellAnnotations {
		if Annotation(before, key) != Annotation(after, key) {
			return key
		}
	}
	return ""
}

// checkAnnotations refuses values and places that would otherwise be ignored.
func (c Content) checkAnnotations(object *unstructured.Unstructured) error {
	for _, key := range cellAnnotations {
		allowed := []string{"true", "false"}
		if key == RunIn {
			allowed = []string{string(RunEverywhere), string(RunActive), string(RunSingle)}
		}

		for _, value := range annotationValues(object, key) {
			switch text, _ := value.(string); {
			case !slices.Contains(allowed, text):
				return fmt.Errorf(`the annotation %s is %.64q, but must be one of "%s", in quotes`,
					key, fmt.Sprint(value), strings.Join(allowed, `", "`))
			case text != Annotation(object, key):
				return fmt.Errorf("the annotation %s differs between the object and its pod template; remove one of them", key)
			case len(PodTemplates(object)) == 0 && (key != PerCell || kindOf(object) != kindClaim):
				return fmt.Errorf("the annotation %s has no effect on an object without a pod template; move it to the workload", key)
			}
		}
	}

	if Injected(object) && Annotation(object, PerCell) == "false" {
		return fmt.Errorf("a sidecar serves one cell, so %s needs a copy for each cell; remove the annotation %s", Inject, PerCell)
	}
	return c.checkSingle(object)
}

// uses says which features of level 6 the resources have.
type uses struct{ annotations, injection, cronJobs bool }

func (c Content) uses() (u uses) {
	words := append([]string{"CronJob"}, cellAnnotations...)
	for _, resource := range c.Resources {
		mentions := func(word string) bool {
			return bytes.Contains(resource.Raw, []byte(strings.TrimPrefix(word, "pentad.dev/")))
		}
		if !slices.ContainsFunc(words, mentions) {
			continue // much faster than parsing
		}
		object, err := parse(resource.Raw)
		if err != nil { // Render reports the error
			continue
		}

		annotated := func(key string) bool { return len(annotationValues(object, key)) > 0 }
		u.annotations = u.annotations || slices.ContainsFunc(cellAnnotations, annotated)
		u.injection = u.injection || Injected(object)
		u.cronJobs = u.cronJobs || kindOf(object) == kindCronJob
	}
	return u
}

// Annotated reports whether a resource has one of the annotations Inject, PerCell and RunIn.
func (c Content) Annotated() bool { return c.uses().annotations }
