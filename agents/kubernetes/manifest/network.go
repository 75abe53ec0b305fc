package manifest

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// services returns the headless Service by which the agent reaches each relay, the one for data planes, and the one at which pods get
// their certificates from the agent. A relay is ready only
// after the agent has reached it, so the first has relays that are not.
func (c Config) services() []runtime.Object {
	port := []corev1.ServicePort{{Name: "grpc", Port: RelayPort, TargetPort: intstr.FromString("grpc")}}
	agent := []corev1.ServicePort{{Name: "pods", Port: AgentPodsPort, TargetPort: intstr.FromString("pods")}}
	if c.ExternalMetrics {
		agent = append(agent, corev1.ServicePort{Name: metricsPort, Port: AgentMetricsAPIPort, TargetPort: intstr.FromString(metricsPort)})
	}
	return []runtime.Object{
		&corev1.Service{ObjectMeta: c.named(Relay, Relay), Spec: corev1.ServiceSpec{
			ClusterIP: corev1.ClusterIPNone, PublishNotReadyAddresses: true, Selector: selects(Relay), Ports: port,
		}},
		&corev1.Service{ObjectMeta: c.named(DataPlanes, Relay), Spec: corev1.ServiceSpec{Selector: selects(Relay), Ports: port}},
		&corev1.Service{ObjectMeta: c.named(Agent, Agent), Spec: corev1.ServiceSpec{Selector: selects(Agent), Ports: agent}},
	}
}

// policies returns who may connect to the pods. Relays check their callers' certificates, the admin pages check nothing.
func (c Config) policies() []runtime.Object {
	port := func(number int32) []networkingv1.NetworkPolicyPort {
		at := intstr.FromInt32(number)
		return []networkingv1.NetworkPolicyPort{{Port: &at}}
	}
	monitoring := []networkingv1.NetworkPolicyPeer{{NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{MonitoringLabel: "true"}}}}
	policy := func(component string, ingress ...networkingv1.NetworkPolicyIngressRule) runtime.Object {
		return &networkingv1.NetworkPolicy{ObjectMeta: c.named(component, component), Spec: networkingv1.NetworkPolicySpec{
			PodSelector: metav1.LabelSelector{MatchLabels: selects(component)}, PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress},
			Ingress: ingress,
		}}
	}
	open := port(AgentPodsPort)
	if c.ExternalMetrics { // a policy can't select kube-apiserver, so the agent checks the caller's certificate
		open = append(open, port(AgentMetricsAPIPort)...)
	}
	return []runtime.Object{
		policy(Agent, networkingv1.NetworkPolicyIngressRule{Ports: open},
			networkingv1.NetworkPolicyIngressRule{Ports: port(AgentAdminPort), From: monitoring}),
		policy(Relay, networkingv1.NetworkPolicyIngressRule{Ports: port(RelayPort)},
			networkingv1.NetworkPolicyIngressRule{Ports: port(RelayAdminPort), From: monitoring}),
	}
}

// budgets returns what keeps a drain of nodes from taking both pods of a component at once.
func (c Config) budgets() []runtime.Object {
	budget := func(component string) runtime.Object {
		one, always := intstr.FromInt32(1), policyv1.AlwaysAllow
		return &policyv1.PodDisruptionBudget{ObjectMeta: c.named(component, component), Spec: policyv1.PodDisruptionBudgetSpec{
			MaxUnavailable: &one, Selector: &metav1.LabelSelector{MatchLabels: selects(component)}, UnhealthyPodEvictionPolicy: &always,
		}}
	}
	return []runtime.Object{budget(Agent), budget(Relay)}
}
