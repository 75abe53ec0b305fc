package apply

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

const (
	manager = "pentad"
	// stampAnnotation is APPLICATION/HASH, with the hash of what was applied, or with the word orphaned.
	stampAnnotation, orphaned = "pentad.dev/applied", "orphaned"
	// adoptedAnnotation has the additions that a workload had when it was adopted.
	adoptedAnnotation = "pentad.dev/adopted"
	// drainSeconds is how long a pod keeps serving after its deletion, so that callers in other regions learn of it.
	drainSeconds = 5
)

// additions is what the agent adds to a pod template.
type additions struct {
	Template    string `json:"template"` // the hashes of the declared template and its ConfigMaps
	Config      string `json:"config,omitempty"`
	Wait        bool   `json:"wait,omitempty"`
	Application string `json:"application,omitempty"`
}

// owner returns the application that last applied an object, and whether it still holds it.
func owner(live *unstructured.Unstructured) (name string, holds bool) {
	name, state, _ := strings.Cut(annotation(live, stampAnnotation), "/")
	return name, name != "" && state != orphaned
}

func handsOff(live *unstructured.Unstructured) bool {
	value := field(live, "metadata", "annotations", application.HandsOff)
	return value != nil && value != "false"
}

func tracked(deployment *unstructured.Unstructured) bool {
	return text(deployment, "spec", "selector", "matchLabels", application.TrackLabel) != ""
}

func (o *object) templateHash() string { return hash(field(o.declared, "spec", "template")) }

// prepare sets wanted. It uses nothing that a restart of the agent loses.
func (o *object) prepare(app string, partition int32, adopting bool) {
	o.wanted = o.declared.DeepCopy()
	delete(o.wanted.Object, "status")
	for _, name := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "selfLink"} {
		unstructured.RemoveNestedField(o.wanted.Object, "metadata", name)
	}
	if o.is("Namespace") {
		return
	}
	if o.is(kindDeployment, kindStatefulSet, kindDaemonSet) {
		o.extendTemplate(app, adopting)
	}
	if partition > 0 && o.paths.Partition != "" {
		set(o.wanted, int64(partition), manifest.Fields(o.paths.Partition)...)
	}
	if o.autoscaler != nil {
		unstructured.RemoveNestedField(o.wanted.Object, manifest.Fields(o.paths.Replicas)...)
	}
	if o.is(kindJob) && !o.completed { // or else the Job could vanish before the inventory has its result
		unstructured.RemoveNestedField(o.wanted.Object, "spec", "ttlSecondsAfterFinished")
	}
	if o.is("ClusterRole"+rbacGroup) && field(o.wanted, "aggregationRule") != nil { // a controller writes them
		delete(o.wanted.Object, "rules")
	}
	set(o.wanted, app, "metadata", "labels", application.NameLabel)
	set(o.wanted, app+"/"+hash(o.wanted.Object), "metadata", "annotations", stampAnnotation)
}

// extendTemplate adds the track's labels, the hash of the ConfigMaps and the preStop wait.
// A template that was adopted stays as it was, also after a rollback to it.
func (o *object) extendTemplate(app string, adopting bool) {
	add := additions{Template: o.templateHash() + o.config, Config: o.config, Wait: true, Application: app}
	config := []string{"spec", "template", "metadata", "annotations", configAnnotation}
	labels := []string{"spec", "template", "metadata", "labels"}
	containers := []string{"spec", "template", "spec", "containers"}
	seconds := min(drainSeconds, number(o.wanted, 30, "spec", "template", "spec", "terminationGracePeriodSeconds")/2)

	var adopted additions
	_ = json.Unmarshal([]byte(annotation(o.live, adoptedAnnotation)), &adopted) // most objects have none

	// Agents below level 6 gave OnDelete workloads no hash of their ConfigMaps. Adding it would outdate their pods.
	hashed := text(o.live, config...) != "" || len(adopted.Template) == len(add.Template)
	if adopting || updatesOnDelete(o.live) && o.config != "" && !hashed {
		adopted = additions{Template: add.Template, Config: text(o.live, config...), Application: text(o.live, append(labels, application.NameLabel)...)}
		adopted.Wait = annotation(o.live, stampAnnotation) != "" && !slices.ContainsFunc(items(o.live, containers...), lacksPreStop)
	}
	if adopted.Template != "" {
		encoded, _ := json.Marshal(adopted)
		set(o.wanted, string(encoded), "metadata", "annotations", adoptedAnnotation)
	}
	if adopted.Template == add.Template {
		add = adopted
	}

	if add.Config != "" {
		set(o.wanted, add.Config, config...)
	}
	if o.is(kindDeployment) && field(o.wanted, "spec", "selector") != nil && (o.live == nil || tracked(o.live)) { // a selector is immutable
		track := application.Stable
		if o.role == roleCanary {
			track = application.Canary
		}
		set(o.wanted, track, "spec", "selector", "matchLabels", application.TrackLabel)
		set(o.wanted, track, append(labels, application.TrackLabel)...)
		set(o.wanted, cmp.Or(add.Application, app), append(labels, application.NameLabel)...)
	}
	for _, container := range items(o.wanted, containers...) {
		if add.Wait && seconds > 0 && lacksPreStop(container) {
			set(container, seconds, "lifecycle", "preStop", "sleep", "seconds")
		}
	}
}

func lacksPreStop(container *unstructured.Unstructured) bool {
	return field(container, "lifecycle", "preStop") == nil
}

func (o *object) replicas(of *unstructured.Unstructured) int64 {
	return number(of, 1, manifest.Fields(o.paths.Replicas)...)
}

// minimum returns the lower limit of the workload's autoscaler.
func (o *object) minimum() int64 { return number(o.autoscaler, 1, "spec", "minReplicas") }

// autoscaledReplicas returns the replicas to apply to a workload with an autoscaler, or false to leave the field out.
func (o *object) autoscaledReplicas() (int64, bool) {
	if o.autoscaler == nil {
		return 0, false
	}
	owned := ownedFields(o.live, manager).has(fieldKeys(manifest.Fields(o.paths.Replicas)))
	// An autoscaler ignores a workload without replicas. An external one, such as KEDA, may have scaled it to 0 itself.
	if o.live == nil || o.replicas(o.live) == 0 && (owned || !o.external && o.minimum() > 0) {
		return max(o.replicas(o.declared), o.minimum()), true
	}
	if held := min(o.reserved, o.minimum()); o.replicas(o.live) < held { // the autoscaler would take up to 15 s
		return held, true
	}
	return o.replicas(o.live), owned // if its last owner leaves the field out, it falls to 1
}

// request returns the body of the apply, with preconditions for what the decision was based on.
func (o *object) request() *unstructured.Unstructured {
	body := o.wanted.DeepCopy()
	replicas, pinned := o.autoscaledReplicas()
	if pinned {
		set(body, replicas, manifest.Fields(o.paths.Replicas)...)
	}
	switch {
	case o.is("Namespace"):
	case o.live == nil:
		body.SetResourceVersion("1") // an apply that creates ignores the version, and any existing object conflicts with it
	case pinned, o.action == adopt:
		body.SetResourceVersion(o.live.GetResourceVersion())
		fallthrough
	default:
		body.SetUID(o.live.GetUID())
	}
	return body
}
