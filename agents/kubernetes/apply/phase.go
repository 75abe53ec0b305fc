package apply

import (
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/federation/application/manifest"
)

// unreadyPhase matches the values by which operators commonly say that a resource doesn't work, or not yet.
var unreadyPhase = regexp.MustCompile(`(?i)^(.*failed|failure|error|errored|invalid|degraded|unhealthy|unavailable|` +
	`not.?ready|red|unknown|pending|creating|initializing|provisioning|starting|progressing|updating|upgrading)$`)

// reportedTrouble returns an error if a custom resource says that it isn't ready in a way that kstatus ignores.
// The status may describe an earlier generation, so it fails a release only at the deadline.
func reportedTrouble(live *unstructured.Unstructured) error {
	if !manifest.IsCustom(live.GroupVersionKind().Group) {
		return nil
	}

	for _, name := range []string{"phase", "state", "status", "health"} {
		if value := text(live, "status", name); unreadyPhase.MatchString(value) {
			return waiting("status.%s is %q", name, value)
		}
	}
	for _, c := range items(live, "status", "conditions") {
		state := text(c, "type") + "=" + text(c, "status")
		if slices.Contains([]string{"Available=False", "Healthy=False", "Failed=True", "NotReady=True"}, state) {
			return waiting("has the condition %s: %q", state, text(c, "message"))
		}
	}
	return nil
}
