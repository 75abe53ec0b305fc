package pack

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/federation/application/manifest"
)

// hookTool has the annotations by which another tool describes a hook.
type hookTool struct{ events, weight, deletion string }

// hookTools is in the order of precedence.
var hookTools = []hookTool{
	{"helm.sh/hook", "helm.sh/hook-weight", "helm.sh/hook-delete-policy"},
	{"argocd.argoproj.io/hook", "argocd.argoproj.io/sync-wave", "argocd.argoproj.io/hook-delete-policy"},
}

// hookEvents and hookDeletions translate the words of those tools, in lower case.
var (
	hookEvents = map[string][]string{
		"pre-install":  {manifest.PreInstall},
		"pre-upgrade":  {manifest.PreUpgrade},
		"post-install": {manifest.PostInstall},
		"post-upgrade": {manifest.PostUpgrade},
		"crd-install":  {manifest.PreInstall, manifest.PreUpgrade},
		"presync":      {manifest.PreInstall, manifest.PreUpgrade},
		"sync":         {manifest.PostInstall, manifest.PostUpgrade},
		"postsync":     {manifest.PostReady},
	}
	hookDeletions = map[string][]string{
		"hook-succeeded": {manifest.HookSucceeded},
		"hooksucceeded":  {manifest.HookSucceeded},
		"hook-failed":    {manifest.HookFailed},
		"hookfailed":     {manifest.HookFailed},
		// Agents always do this.
		"before-hook-creation": nil,
		"beforehookcreation":   nil,
	}
)

// translate returns Pentad's words for those in an annotation, and the words that it doesn't know.
func translate(text string, dictionary map[string][]string) (translated string, unknown []string) {
	var words []string
	for word := range strings.SplitSeq(text, ",") {
		word = strings.TrimSpace(word)
		found, known := dictionary[strings.ToLower(word)]
		if words = append(words, found...); !known && word != "" {
			unknown = append(unknown, word)
		}
	}

	slices.Sort(words)
	return strings.Join(slices.Compact(words), ","), unknown
}

// nameHook names a hook that has only a prefix, as is common with Argo CD. Agents delete the earlier object of that name.
func nameHook(object *unstructured.Unstructured) {
	if _, installs := hook(object); installs && mapAt(object, "metadata")["name"] == nil && object.GetGenerateName() != "" {
		object.SetName(strings.TrimRight(object.GetGenerateName(), ".-"))
		object.SetGenerateName("")
	}
}

// orderHook gives a hook of Helm or Argo CD the annotations by which agents run it, in the place of the tool's own. It returns warnings.
// Namespaces and CRDs become ordinary objects, and Secrets must exist: all of them precede each hook anyway.
func orderHook(object *unstructured.Unstructured) (warnings []string, _ error) {
	i := slices.IndexFunc(hookTools, func(tool hookTool) bool { return annotation(object, tool.events) != "" })
	if i < 0 {
		return nil, nil
	}
	tool := hookTools[i]

	events, ignored := translate(annotation(object, tool.events), hookEvents)
	if len(ignored) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s: it doesn't run at %s", tool.events, strings.Join(ignored, ", ")))
	}
	deletion, ignored := translate(annotation(object, tool.deletion), hookDeletions)
	if len(ignored) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s: %s has no effect", tool.deletion, strings.Join(ignored, ", ")))
	}
	weight := strings.TrimSpace(annotation(object, tool.weight))
	if _, err := strconv.Atoi(cmp.Or(weight, "0")); err != nil {
		return nil, fmt.Errorf(`the annotation %s is %.64q, but must be a whole number, such as "-5"`, tool.weight, weight)
	}

	annotations := mapAt(object, "metadata", "annotations")
	for _, tool := range hookTools {
		deleteKeys(annotations, tool.events, tool.weight, tool.deletion)
	}
	if isSecret(object) || slices.Contains([]string{"Namespace", crdKind}, kindOf(object)) {
		return warnings, nil
	}

	for key, value := range map[string]string{manifest.HookEvents: events, manifest.HookWeight: weight, manifest.HookDelete: deletion} {
		if value != "" {
			annotations[key] = value
		}
	}
	return warnings, nil
}
