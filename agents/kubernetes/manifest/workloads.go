package manifest

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	identityjoin "pentad.dev/pentad/federation/identity/join"
)

// user is the user and group that the image runs as.
const user = 65532

// Volumes of the pods.
const (
	configVolume, tokenVolume, dataVolume, prometheusVolume, registriesVolume = "config", "join", "data", "prometheus", "registries"

	accountVolume, recoveryVolume = "account", "recovery"
)

// component is what the pods of the agent and of the relays differ in.
type component struct {
	name  string
	args  []string
	ports []corev1.ContainerPort
	env   []corev1.EnvVar
	// content is all that the pods read when they start: they are replaced when it changes.
	content any
}

func (c Config) agent(files map[string]string) *appsv1.Deployment {
	replicas, none, one := int32(2), intstr.FromInt32(0), intstr.FromInt32(1)
	template := c.pod(component{
		name: Agent, args: []string{"agent", "--config", configFolder + "/agent.yaml"},
		ports:   []corev1.ContainerPort{{Name: "admin", ContainerPort: AgentAdminPort}, {Name: "pods", ContainerPort: AgentPodsPort}},
		content: []any{files, c.Tokens.Agent},
		// client-go notices after 45 seconds by default that an API server's machine has gone. Meanwhile the agent would publish old endpoints.
		env: []corev1.EnvVar{
			{Name: "HTTP2_READ_IDLE_TIMEOUT_SECONDS", Value: "5"}, {Name: "HTTP2_PING_TIMEOUT_SECONDS", Value: "5"}, fromPod("POD_IP", "status.podIP"),
		},
	})
	template.Spec.Volumes = append(template.Spec.Volumes, corev1.Volume{Name: dataVolume, VolumeSource: corev1.VolumeSource{
		EmptyDir: &corev1.EmptyDirVolumeSource{},
	}}, corev1.Volume{Name: prometheusVolume, VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: Prometheus, Optional: new(true)},
	}}, corev1.Volume{Name: recoveryVolume, VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: Recovery, Optional: new(true)},
	}}, corev1.Volume{Name: registriesVolume, VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: Registries, Optional: new(true)},
	}})
	container := &template.Spec.Containers[0]
	container.VolumeMounts = append(container.VolumeMounts,
		corev1.VolumeMount{Name: prometheusVolume, MountPath: prometheusFolder, ReadOnly: true},
		corev1.VolumeMount{Name: recoveryVolume, MountPath: recoveryFolder, ReadOnly: true},
		corev1.VolumeMount{Name: registriesVolume, MountPath: registriesFolder, ReadOnly: true})
	if c.ExternalMetrics {
		container.Ports = append(container.Ports, corev1.ContainerPort{Name: metricsPort, ContainerPort: AgentMetricsAPIPort})
	}
	return &appsv1.Deployment{ObjectMeta: c.named(Agent, Agent), Spec: appsv1.DeploymentSpec{
		Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: selects(Agent)}, Template: template,
		Strategy: appsv1.DeploymentStrategy{
			Type: appsv1.RollingUpdateDeploymentStrategyType, RollingUpdate: &appsv1.RollingUpdateDeployment{MaxUnavailable: &none, MaxSurge: &one},
		},
	}}
}

func (c Config) relays(files map[string]string) *appsv1.StatefulSet {
	replicas := int32(relays)
	template := c.pod(component{
		name: Relay, args: []string{"relay", "--config", configFolder + "/$(POD).yaml"},
		ports:   []corev1.ContainerPort{{Name: "grpc", ContainerPort: RelayPort}, {Name: "admin", ContainerPort: RelayAdminPort}},
		env:     []corev1.EnvVar{fromPod("POD", "metadata.name")},
		content: []any{files, c.Tokens.Relays},
	})
	return &appsv1.StatefulSet{ObjectMeta: c.named(Relay, Relay), Spec: appsv1.StatefulSetSpec{
		Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: selects(Relay)}, Template: template, ServiceName: Relay,
		// With OrderedReady, a first relay that can't start would keep a corrected manifest from taking effect.
		PodManagementPolicy: appsv1.ParallelPodManagement,
		VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{
			// The API server adds the type. Without it here, Argo CD's server-side apply always finds a difference.
			TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolumeClaim"},
			ObjectMeta: metav1.ObjectMeta{Name: dataVolume},
			Spec: corev1.PersistentVolumeClaimSpec{
				AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
				Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
			},
		}},
	}}
}

func (c Config) pod(of component) corev1.PodTemplateSpec {
	yes, no, id := true, false, int64(user)
	automount := of.name == Agent
	template := corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{
			Labels: c.named(of.name, of.name).Labels, Annotations: map[string]string{"pentad.dev/content": digest(of.content)},
		},
		Spec: corev1.PodSpec{
			ServiceAccountName: of.name, AutomountServiceAccountToken: &automount,
			SecurityContext: &corev1.PodSecurityContext{
				RunAsNonRoot: &yes, RunAsUser: &id, RunAsGroup: &id, FSGroup: &id,
				SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
			TopologySpreadConstraints: []corev1.TopologySpreadConstraint{
				spread("topology.kubernetes.io/zone", of.name), spread("kubernetes.io/hostname", of.name),
			},
			Containers: []corev1.Container{{
				Name: "pentad", Image: c.Image, ImagePullPolicy: corev1.PullIfNotPresent,
				Command: []string{"pentad"}, Args: of.args, Ports: of.ports, Env: of.env,
				SecurityContext: &corev1.SecurityContext{
					AllowPrivilegeEscalation: &no, ReadOnlyRootFilesystem: &yes, Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
				},
				// The admin page opens once the process has its certificate, for which it waits as long as the token is valid.
				StartupProbe:   probe("/healthz", 2, 1800),
				LivenessProbe:  probe("/healthz", 10, 6),
				ReadinessProbe: probe("/readyz", 2, 3),
				VolumeMounts: []corev1.VolumeMount{
					{Name: configVolume, MountPath: configFolder, ReadOnly: true},
					{Name: tokenVolume, MountPath: tokenFolder, ReadOnly: true},
					{Name: dataVolume, MountPath: dataFolder},
				},
			}},
			Volumes: []corev1.Volume{
				{Name: configVolume, VolumeSource: corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{
					LocalObjectReference: corev1.LocalObjectReference{Name: of.name},
				}}},
				{Name: tokenVolume, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: tokens(of.name), Optional: &yes}}},
			},
		},
	}
	if security := template.Spec.SecurityContext; c.OpenShift {
		security.RunAsUser, security.RunAsGroup, security.FSGroup = nil, nil, nil
	}
	if c.CA != "" {
		mountAccount(&template.Spec, identityjoin.Audience(c.Domain, c.Cluster))
	}
	return template
}

// mountAccount gives a pod a ServiceAccount token that only Pentad's servers accept. Kubernetes allows no shorter validity.
func mountAccount(pod *corev1.PodSpec, audience string) {
	token := &corev1.ServiceAccountTokenProjection{Audience: audience, ExpirationSeconds: new(int64(600)), Path: accountFile}
	pod.Volumes = append(pod.Volumes, corev1.Volume{Name: accountVolume, VolumeSource: corev1.VolumeSource{
		Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{{ServiceAccountToken: token}}},
	}})
	container := &pod.Containers[0]
	container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: accountVolume, MountPath: accountFolder, ReadOnly: true})
}

// defaultRequests returns what the containers request. In the pod templates, every upgrade would reset what an administrator has set.
func (c Config) defaultRequests() *corev1.LimitRange {
	return &corev1.LimitRange{ObjectMeta: c.named("pentad-requests", Namespace), Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{{
		Type:           corev1.LimitTypeContainer,
		DefaultRequest: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("128Mi")},
	}}}}
}

// fromPod returns an environment variable with a field of the pod.
func fromPod(name, field string) corev1.EnvVar {
	return corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: field}}}
}

// tokens returns the name of the Secret with the tokens of a component.
func tokens(component string) string { return component + "-join" }

func spread(over, component string) corev1.TopologySpreadConstraint {
	return corev1.TopologySpreadConstraint{
		MaxSkew: 1, TopologyKey: over, WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: &metav1.LabelSelector{MatchLabels: selects(component)},
	}
}

func probe(path string, seconds, failures int32) *corev1.Probe {
	return &corev1.Probe{
		ProbeHandler:  corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: path, Port: intstr.FromString("admin")}},
		PeriodSeconds: seconds, TimeoutSeconds: 5, FailureThreshold: failures,
	}
}

// digest returns a short text that differs when the content does.
func digest(content any) string {
	text, err := json.Marshal(content)
	if err != nil {
		panic(err) // it holds strings alone
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}
