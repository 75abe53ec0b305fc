package manifest

import (
	"cmp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// Values returns the values with which the chart pentad-member gives the objects of Join. They never have a token.
func Values(c Config) ([]byte, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	name, sum, _ := strings.Cut(c.Image, "@")
	repository, tag := cutTag(name)
	if tag == "" && sum == "" { // the chart would use its own version
		tag = "latest"
	}
	imports := func(enabled bool, namespaces *metav1.LabelSelector) map[string]any {
		return map[string]any{"enabled": enabled, "namespaceSelector": cmp.Or(namespaces, &metav1.LabelSelector{})}
	}
	values := map[string]any{
		"cluster": c.Cluster, "region": c.Region, "center": c.Center, "servers": c.Servers, "ca": c.CA, "domain": c.Domain,
		"image":   map[string]string{"repository": repository, "tag": tag, "digest": sum},
		"imports": imports(c.Imports, c.ImportNamespaces), "serviceEntries": imports(c.ServiceEntries, c.ServiceEntryNamespaces),
		"crds": !c.NoCRDs, "deploy": c.Deploy, "proxy": !c.NoProxy, "externalMetrics": c.ExternalMetrics,
	}
	if c.OpenShift { // charts of earlier versions refuse the key
		values["openShift"] = true
	}
	return yaml.Marshal(values)
}
