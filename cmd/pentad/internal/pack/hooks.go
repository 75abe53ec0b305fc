package pack

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const crdKind = "CustomResourceDefinition.apiextensions.k8s.io"

func annotation(object *unstructured.Unstructured, key string) string {
	value, _ := mapAt(object, "metadata", "annotations")[key].(string)
	return value
}

// hook returns the annotation that makes an object a hook, or "", and whether the hook is a part of installing.
// Applying any other hook could destroy data.
func hook(object *unstructured.Unstructured) (text string, installs bool) {
	for _, tool := range hookTools {
		if events := annotation(object, tool.events); events != "" {
			translated, _ := translate(events, hookEvents)
			return tool.events + ": " + events, translated != ""
		}
	}
	return "", false
}

// hookLeftOut says why a hook is left out, or "". CRDs stay: they are hooks only to come first, which they do anyway.
func hookLeftOut(object *unstructured.Unstructured, keep bool) string {
	switch text, installs := hook(object); {
	case text == "" || installs && (keep || kindOf(object) == crdKind):
		return ""
	case installs:
		return fmt.Sprintf("it is a hook (%s), so the rest may not work; pass --hooks to run it, or run it from your pipeline", text)
	default:
		return fmt.Sprintf("Pentad runs only the hooks for installing and upgrading (%s); run it yourself when you need it", text)
	}
}

// differences names the annotations of other tools that Pentad doesn't honor.
func differences(object *unstructured.Unstructured) (found []string) {
	if text, _ := hook(object); text != "" {
		found = append(found, text+" has no effect: it is applied with the other objects, and stays")
	}
	if annotation(object, "argocd.argoproj.io/sync-wave") != "" {
		found = append(found, "argocd.argoproj.io/sync-wave has no effect: Pentad orders objects by kind")
	}
	if release := annotation(object, "meta.helm.sh/release-name"); release != "" {
		found = append(found, fmt.Sprintf("it belongs to the Helm release %q: set spec.adopt to take it over, and don't run helm uninstall", release))
	}
	if slices.Contains([]string{"Namespace", "PersistentVolumeClaim", crdKind}, kindOf(object)) {
		return found // never deleted
	}
	for _, keep := range []struct{ key, value string }{
		{"helm.sh/resource-policy", "keep"},
		{"argocd.argoproj.io/sync-options", "Prune=false"},
		{"argocd.argoproj.io/sync-options", "Delete=false"},
		{"kustomize.toolkit.fluxcd.io/prune", "disabled"},
	} {
		if strings.Contains(annotation(object, keep.key), keep.value) && annotation(object, "pentad.dev/keep") != "true" {
			found = append(found, fmt.Sprintf("%s: %s has no effect: to keep the object, give it the annotation pentad.dev/keep: \"true\"", keep.key, keep.value))
		}
	}
	return found
}
