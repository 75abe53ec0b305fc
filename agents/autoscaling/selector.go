package autoscaling

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
)

// maxSelector limits the text of a selector, in bytes.
const maxSelector = 1024

var errSelector = fmt.Errorf("the selector must name one service and nothing else, as in matchLabels: {%s: catalog}", ServiceLabel)

// selected returns the service that the selector of an autoscaler in a namespace names. A name without a dot is a Service of that
// namespace: a label's value has room for 63 characters only.
func selected(namespace, text string) (string, error) {
	if len(text) > maxSelector {
		return "", fmt.Errorf("labelSelector has %d bytes: %w", len(text), errSelector)
	}
	requirements, err := labels.ParseToRequirements(text)
	if err != nil || len(requirements) != 1 {
		return "", fmt.Errorf("labelSelector is %q: %w", text, errSelector)
	}
	service, _ := labels.NewSelector().Add(requirements...).RequiresExactMatch(ServiceLabel)
	switch {
	case service == "":
		return "", fmt.Errorf("labelSelector is %q: %w", text, errSelector)
	case !strings.Contains(service, "."):
		return service + "." + namespace, nil
	}
	return service, nil
}
