package autoscaling

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/model/modelpb"
)

// Limits returns why autoscalers that read Metric can't reach the planned load, sorted by service. planned is a result of Planned.
func Limits(planned map[string]uint64, autoscalers []*autoscalingv2.HorizontalPodAutoscaler) (limits []*modelpb.ScalingLimit) {
	for _, a := range autoscalers {
		for _, metric := range a.Spec.Metrics {
			if metric.External == nil || !strings.EqualFold(metric.External.Metric.Name, Metric) {
				continue
			}
			selector, err := metav1.LabelSelectorAsSelector(metric.External.Metric.Selector)
			if err != nil {
				continue // the autoscaler's own conditions show a wrong selector
			}
			service, err := selected(a.Namespace, selector.String())
			if err != nil || planned[service] == 0 {
				continue
			}
			if why := obstacle(planned[service], metric.External.Target, a.Spec.MaxReplicas); why != "" {
				limits = append(limits, &modelpb.ScalingLimit{
					Service: service, Message: fmt.Sprintf("HorizontalPodAutoscaler %s/%s %s", a.Namespace, a.Name, why),
				})
			}
		}
	}
	slices.SortFunc(limits, func(a, b *modelpb.ScalingLimit) int {
		return cmp.Or(cmp.Compare(a.GetService(), b.GetService()), cmp.Compare(a.GetMessage(), b.GetMessage()))
	})
	return limits
}

// obstacle returns why an autoscaler doesn't get the replicas that a load needs, or "".
func obstacle(calls uint64, target autoscalingv2.MetricTarget, maxReplicas int32) string {
	if target.AverageValue == nil || target.AverageValue.MilliValue() <= 0 {
		return "has no averageValue: set its target to type AverageValue, with the calls a second of one instance"
	}
	// The controller computes the same, in thousandths.
	if needed := math.Ceil(float64(calls) * 1000 / float64(target.AverageValue.MilliValue())); needed > float64(maxReplicas) {
		return fmt.Sprintf("has maxReplicas %d, but the planned load needs %.0f", maxReplicas, needed)
	}
	return ""
}
