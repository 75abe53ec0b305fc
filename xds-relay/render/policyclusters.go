package render

import (
	"cmp"
	"errors"
	"slices"
	"time"

	xdstypev3 "github.com/cncf/xds/go/xds/type/v3"
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	ringv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/load_balancing_policies/ring_hash/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// Defaults of the fields of a policy.
const (
	retryPercent    = 20
	retriesAlways   = 10
	outlierCalls    = 10
	outlierInterval = 10 * time.Second
	ejectFor        = 30 * time.Second
)

// limit applies the hash, the circuit breaker, the budget of retries and the outlier detection of a policy to a cluster.
func (v View) limit(c *clusterv3.Cluster, policy *v1alpha1.ServicePolicySpec, state poolState) error {
	if policy == nil || v.Class == ClassMOSN {
		return nil
	}
	limits, most := cmp.Or(policy.Limits, &v1alpha1.Limits{}), c.GetCircuitBreakers().GetThresholds()[0]
	if limits.Calls > 0 {
		most.MaxRequests, most.MaxPendingRequests = wrapperspb.UInt32(uint32(limits.Calls)), wrapperspb.UInt32(uint32(limits.Calls))
	}
	if limits.Connections > 0 && v.Class.isEnvoy() {
		most.MaxConnections = wrapperspb.UInt32(uint32(limits.Connections))
	}
	if v.Class.isEnvoy() && (limits.RetryPercent > 0 || hasRetries(policy)) {
		most.RetryBudget = &clusterv3.CircuitBreakers_Thresholds_RetryBudget{
			BudgetPercent: &typev3.Percent{Value: float64(cmp.Or(limits.RetryPercent, retryPercent))}, MinRetryConcurrency: wrapperspb.UInt32(retriesAlways),
		}
	}
	if policy.Outliers != nil {
		v.detectOutliers(c, policy.Outliers, state.ejectable)
	}
	if policy.HashHeader != "" {
		return v.ringHash(c)
	}
	return nil
}

// ringHash lets the hash of a call choose its endpoint. gRPC clients get a list, and use the first entry that they know (gRFC A52). This
// keeps two libraries at round robin, whose ring hash is broken:
//
//   - The C core 1.51 crashes (grpc/grpc#31766). It ignores the list.
//   - In Node 1.14, a call hangs if it is the first for an endpoint that is connected already. Only Node knows the name of the first entry.
func (v View) ringHash(c *clusterv3.Cluster) error {
	if v.Class.isEnvoy() {
		c.LbPolicy = clusterv3.Cluster_RING_HASH
		return nil
	}
	roundRobin, roundRobinErr := structpb.NewStruct(map[string]any{"child_policy": []any{map[string]any{"round_robin": map[string]any{}}}})
	node, nodeErr := pack(&xdstypev3.TypedStruct{TypeUrl: "type.googleapis.com/xds_wrr_locality", Value: roundRobin})
	ring, ringErr := pack(&ringv3.RingHash{HashFunction: ringv3.RingHash_XX_HASH})
	c.LoadBalancingPolicy = &clusterv3.LoadBalancingPolicy{Policies: []*clusterv3.LoadBalancingPolicy_Policy{
		{TypedExtensionConfig: &corev3.TypedExtensionConfig{Name: "node", TypedConfig: node}},
		{TypedExtensionConfig: &corev3.TypedExtensionConfig{Name: "envoy.load_balancing_policies.ring_hash", TypedConfig: ring}},
	}}
	return errors.Join(roundRobinErr, nodeErr, ringErr)
}

func hasRetries(policy *v1alpha1.ServicePolicySpec) bool { return mostRetries(policy) > 0 }

// mostRetries returns the highest count of retries in a policy.
func mostRetries(policy *v1alpha1.ServicePolicySpec) (most int32) {
	for _, r := range append(slices.Clone(policy.Routes), v1alpha1.Route{Retries: policy.Retries}) {
		if r.Retries != nil {
			most = max(most, r.Retries.Count)
		}
	}
	return most
}

// detectOutliers ejects endpoints by the percentage of their errors (for gRPC: gRFC A50).
func (v View) detectOutliers(c *clusterv3.Cluster, o *v1alpha1.Outliers, ejectable uint32) {
	if c.OutlierDetection == nil {
		c.OutlierDetection = &clusterv3.OutlierDetection{EnforcingSuccessRate: wrapperspb.UInt32(0)}
	}
	d, ejected := c.OutlierDetection, durationOr(o.EjectFor, ejectFor)
	d.Interval = durationpb.New(durationOr(o.Interval, outlierInterval))
	d.BaseEjectionTime, d.MaxEjectionTime = durationpb.New(ejected), durationpb.New(10*ejected)
	d.FailurePercentageThreshold, d.EnforcingFailurePercentage = wrapperspb.UInt32(uint32(o.ErrorPercent)), wrapperspb.UInt32(100)
	d.FailurePercentageRequestVolume = wrapperspb.UInt32(uint32(cmp.Or(o.MinCalls, outlierCalls)))
	d.FailurePercentageMinimumHosts = wrapperspb.UInt32(2)
	d.MaxEjectionPercent = wrapperspb.UInt32(ejectable)
	if v.Class.isEnvoy() {
		d.AlwaysEjectOneHost = wrapperspb.Bool(true)
	}
}

func durationOr(d *metav1.Duration, otherwise time.Duration) time.Duration {
	if d == nil {
		return otherwise
	}
	return d.Duration
}

// ejectable returns the percentage of all endpoints that outlier detection may eject. A data plane has one limit for all centers, so the
// limit covers at most half of the smallest center. At 0, Envoy still ejects one endpoint. The result is 50, 25, 12, 6, 3, 1 or 0. It must
// change rarely, because Envoy replaces a cluster's connections when the cluster changes.
func ejectable(arranged [][]tiers.Share, state modelpb.EndpointState) uint32 {
	total, byCenter := 0, map[string]int{}
	for _, share := range slices.Concat(arranged...) {
		for _, c := range share.Clusters {
			n := 0
			for _, e := range c.Endpoints {
				if e.State == state {
					n++
				}
			}
			if n > 0 && len(c.Gateways) > 0 {
				n = len(c.Gateways)
			}
			total, byCenter[c.Center] = total+n, byCenter[c.Center]+n
		}
	}
	smallest := total
	for _, n := range byCenter {
		if n > 1 {
			smallest = min(smallest, n)
		}
	}
	percent := 50
	for percent*total > 50*smallest {
		percent /= 2
	}
	return uint32(percent)
}
