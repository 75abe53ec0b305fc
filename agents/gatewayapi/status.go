package gatewayapi

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/catalog"
)

// ControllerName marks the agent's entries in the status of routes.
const ControllerName = "pentad.dev/agent"

// Types of conditions. Each is also its own reason while it is True.
const conditionAccepted, conditionResolved = "Accepted", "ResolvedRefs"

// Limits of the status. The CRDs allow 32 entries and longer messages.
const (
	maxParents = 32
	maxMessage = 2048
)

// ours reports whether the agent has written an entry of status.parents.
func ours(entry any) bool {
	fields, _ := entry.(map[string]any)
	return fields["controllerName"] == ControllerName
}

// status returns status.parents as it should be, and whether it differs from the present one. services has the routes of the cluster.
func (r *route) status(services *catalog.Catalog) (parents []any, differs bool) {
	var before, after []parentStatus
	parents = []any{} // the field is required
	for _, entry := range r.written {
		if !ours(entry) {
			parents = append(parents, entry)
			continue
		}
		var own parentStatus
		_ = decode(entry, &own) // what can't be read is replaced
		before = append(before, own)
	}
	for _, p := range r.parents[:min(len(r.parents), max(maxParents-len(parents), 0))] {
		entry := parentStatus{ParentRef: p, ControllerName: ControllerName}
		if at := slices.IndexFunc(before, func(s parentStatus) bool { return s.ParentRef == p }); at >= 0 {
			entry.Conditions = slices.Clone(before[at].Conditions)
		}
		meta.SetStatusCondition(&entry.Conditions, r.accepted(p, services))
		meta.SetStatusCondition(&entry.Conditions, r.resolved(services))
		after, parents = append(after, entry), append(parents, entry)
	}
	return parents, !equality.Semantic.DeepEqual(before, after)
}

func (r *route) condition(conditionType, reason, message string) metav1.Condition {
	c := metav1.Condition{Type: conditionType, Status: metav1.ConditionFalse, Reason: reason, Message: message, ObservedGeneration: r.Generation}
	if reason == conditionType {
		c.Status = metav1.ConditionTrue
	}
	if len(message) > maxMessage {
		c.Message = strings.ToValidUTF8(message[:maxMessage], "") + "..."
	}
	return c
}

// accepted says whether the route applies to the calls of a parent.
func (r *route) accepted(p reference, services *catalog.Catalog) metav1.Condition {
	parent := r.parent(p)
	refuse := func(reason string, why error) metav1.Condition {
		return r.condition(conditionAccepted, reason, fmt.Sprintf("The route is not applied to %s: %v.", parent.GetService(), why))
	}
	s, exists := services.Service(parent.GetService())
	switch {
	case p.outside(r.Namespace):
		return refuse("UnsupportedValue", fmt.Errorf("routes for the callers of one namespace are not supported: move it to the namespace %s", p.Namespace))
	case r.invalid != nil:
		return refuse("UnsupportedValue", r.invalid)
	case !exists:
		return refuse("NoMatchingParent", catalog.ErrNoService)
	case s.Routes == nil: // the catalog has rejected the record
		return refuse("Pending", errors.New("the agent can't read its own record"))
	}
	var applied, notes []string
	why := catalog.ErrNoPort
	for _, port := range s.Ports {
		if !catalog.Selects(parent, port) {
			continue
		}
		if why = s.Routes.Refused(r.key(), port.GetName()); why != nil {
			notes = append(notes, fmt.Sprintf("It is not applied to port %d: %v.", port.GetNumber(), why))
		} else {
			applied = append(applied, fmt.Sprintf("%s:%d", s.Name, port.GetNumber()))
		}
	}
	switch {
	case len(applied) > 0:
		applies := "The route applies to the calls of " + strings.Join(applied, ", ") + " through this cluster's relays."
		return r.condition(conditionAccepted, conditionAccepted, strings.Join(slices.Concat([]string{applies}, notes, r.notes), " "))
	case errors.Is(why, catalog.ErrNoPort):
		return refuse("NoMatchingParent", why)
	case errors.Is(why, catalog.ErrConflicted):
		return refuse("Conflicted", why)
	}
	return refuse("UnsupportedValue", why)
}

// resolved says whether calls can be sent to all that the rules refer to. The first problem gives the reason.
func (r *route) resolved(services *catalog.Catalog) metav1.Condition {
	var reasons, messages []string
	for _, t := range r.targets {
		if reason, message := t.problem(r.Namespace, services); reason != "" {
			reasons, messages = append(reasons, reason), append(messages, fmt.Sprintf("%s: %s.", t.at, message))
		}
	}
	if len(reasons) == 0 {
		return r.condition(conditionResolved, conditionResolved, "The estate has all backends.")
	}
	return r.condition(conditionResolved, reasons[0], strings.Join(messages, " "))
}

// problem returns why the target of a route in a namespace can't be used, or empty strings.
func (t target) problem(namespace string, services *catalog.Catalog) (reason, message string) {
	switch {
	case t.Kind == filterExtension:
		return "InvalidKind", fmt.Sprintf("%s: Pentad has no extensions, so the calls fail: remove the filter", t.Name)
	case !t.isService():
		return "InvalidKind", fmt.Sprintf("%s %s of the group %q: must be a Service or a ServiceImport", t.Kind, t.Name, t.Group)
	}
	s, _ := services.Service(t.service(namespace))
	_, err := catalog.BackendPort(s, t.Port)
	switch message = fmt.Sprintf("%s:%d: %v", t.service(namespace), t.Port, err); {
	case err == nil:
		return "", ""
	case errors.Is(err, catalog.ErrUnits):
		return "RefNotPermitted", message
	}
	return "BackendNotFound", message
}
