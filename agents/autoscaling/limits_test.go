package autoscaling

import (
	"fmt"
	"strings"
	"testing"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"sigs.k8s.io/yaml"
)

const autoscaler = `
metadata: {namespace: shop, name: catalog}
spec:
  maxReplicas: 190
  metrics:
  - {type: Resource, resource: {name: cpu}}
  - {type: External, external: {metric: {name: %s, selector: %s}, target: %s}}
`

func TestAnAutoscalerThatCannotReachThePlannedLoadIsReported(t *testing.T) {
	const catalog = "{matchLabels: {service: catalog}}"
	for name, c := range map[string]struct{ metric, selector, target, want string }{
		"too few":         {Metric, catalog, "{averageValue: 76}", "catalog.shop: HorizontalPodAutoscaler shop/catalog has maxReplicas 190, but the planned load needs 250"},
		"just enough":     {Metric, catalog, "{averageValue: 100}", ""},
		"one too few":     {Metric, catalog, "{averageValue: 99999m}", "needs 191"},
		"a total":         {Metric, catalog, "{value: 100}", "has no averageValue"},
		"another service": {Metric, "{matchLabels: {service: orders}}", "{value: 1}", ""},
		"no selector":     {Metric, "null", "{averageValue: 1}", ""},
		"another metric":  {"queue_length", catalog, "{averageValue: 1}", ""},
	} {
		a := &autoscalingv2.HorizontalPodAutoscaler{}
		check(t, yaml.UnmarshalStrict(fmt.Appendf(nil, autoscaler, c.metric, c.selector, c.target), a))
		got := ""
		for _, limit := range Limits(map[string]uint64{"catalog.shop": 19000}, []*autoscalingv2.HorizontalPodAutoscaler{a}) {
			got += limit.GetService() + ": " + limit.GetMessage()
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
