package gatewayapi

import (
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/xds-relay/render"
)

// route is what the agent keeps of an HTTPRoute or a GRPCRoute. It is immutable.
type route struct {
	metav1.ObjectMeta
	kind kind
	// parents are the Services and ServiceImports in spec.parentRefs.
	parents []reference
	// written is status.parents, with the entries of all controllers.
	written []any

	// value is the record. It is nil if the route is invalid, or has no parent in its own namespace.
	value []byte
	// invalid is why the route is refused as a whole.
	invalid error
	// targets are the objects that its rules refer to.
	targets []target
	// notes say which fields have no effect for some callers.
	notes []string
}

// target is a reference in a rule.
type target struct {
	at *field.Path
	reference
}

func (r *route) key() string { return r.kind.name + "/" + r.Namespace + "/" + r.Name }

// parent returns a parent in the form of the record.
func (r *route) parent(p reference) *modelpb.RouteParent {
	return &modelpb.RouteParent{Service: p.service(r.Namespace), Port: p.Port, PortName: p.SectionName}
}

// read converts an object of the API server. It keeps little of a route whose parents are all Gateways.
func read(k kind, object *unstructured.Unstructured) *route {
	r := &route{kind: k, ObjectMeta: metav1.ObjectMeta{
		Namespace: object.GetNamespace(), Name: object.GetName(), ResourceVersion: object.GetResourceVersion(), Generation: object.GetGeneration(),
	}}
	spec, _ := object.Object["spec"].(map[string]any)
	_ = decode(spec["parentRefs"], &r.parents) // what can't be read names no service
	r.parents = slices.DeleteFunc(r.parents, func(p reference) bool { return !p.isService() })
	r.written, _, _ = unstructured.NestedSlice(object.Object, "status", "parents")
	if len(r.parents) == 0 {
		if !slices.ContainsFunc(r.written, ours) {
			r.written = nil
		}
		return r
	}
	var rules []rule
	if err := decode(spec["rules"], &rules); err != nil {
		r.invalid = fmt.Errorf("spec.rules can't be read: %w", err)
		return r
	}
	message := &modelpb.Route{Grpc: k == grpcRoute, Namespace: r.Namespace, Name: r.Name, CreatedUnixMs: object.GetCreationTimestamp().UnixMilli()}
	for _, p := range r.parents {
		if !p.outside(r.Namespace) {
			message.Parents = append(message.Parents, r.parent(p))
		}
	}
	c := converter{kind: k, namespace: r.Namespace}
	for i, rule := range rules {
		message.Rules = append(message.Rules, c.rule(field.NewPath("spec", "rules").Index(i), rule))
	}
	r.targets, r.notes = c.targets, c.notes()
	if c.errs == nil {
		c.errs = append(model.ValidateRoute(message), catalog.ValidateMatches(message, v1alpha1.ValidateRouteMatch)...)
	}
	if c.errs == nil {
		c.errs = catalog.ValidateMatches(message, render.CheckMatch)
	}
	if len(c.errs) > 0 {
		r.invalid = c.errs.ToAggregate()
	} else if len(message.Parents) > 0 {
		r.value, r.invalid = model.Encode(message)
	}
	return r
}

// decode converts a part of an unstructured object.
func decode(from, into any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}
