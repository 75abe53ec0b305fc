package inject

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"

	"pentad.dev/pentad/internal/foundation/podconfig"
)

// The names of what is injected.
const (
	sidecarName, envoyName = "pentad", "pentad-envoy"

	identityVolume, dataVolume, binVolume, envoyVolume = "pentad-identity", "pentad-data", "pentad-bin", "pentad-envoy"
)

const (
	// defaultGraceSeconds is the default of terminationGracePeriodSeconds, and maxStopSeconds the limit of run.stopTimeout.
	defaultGraceSeconds, maxStopSeconds = 30, 600
	// maxLease leaves room for the namespace in the name of a lease.
	maxLease = 189
	// wrapperMemory is what the wrapper's processes may need in the application's container.
	wrapperMemory = "128Mi"
)

// add appends to a list that may be missing.
func add(fields map[string]any, key string, items ...any) {
	list, _ := fields[key].([]any)
	fields[key] = append(list, items...)
}

// prepend is like add, but puts the items first.
func prepend(fields map[string]any, key string, items ...any) {
	list, _ := fields[key].([]any)
	fields[key] = slices.Concat(items, list)
}

func (p *plan) writePod() {
	settings := p.settings()
	if p.entry != nil {
		p.moveName()
	}
	for _, c := range p.pod.all() {
		setEnv(c, p.storeVariables())
	}

	sidecar := p.sidecar(settings)
	if p.When != "" {
		p.wrap(settings)
	}
	if p.entry != nil {
		p.drainFirst(sidecar)
	}

	if p.envoy != "" {
		prepend(p.pod.spec, "initContainers", p.envoyContainer())
	}
	prepend(p.pod.spec, "initContainers", sidecar)
	add(p.pod.spec, "volumes", p.volumes()...)
}

func (p *plan) settings() podconfig.Settings {
	s := podconfig.Settings{
		Cluster: p.site.Cluster,
		Region:  p.site.Region,
		Cell:    p.Unit + "." + p.site.Center,
		Service: cmp.Or(p.service, p.Name),
		Stores:  p.stores,
		Envoy:   p.envoy,
	}

	if p.entry != nil {
		s.Service, s.Port = p.entry.service, p.entry.port.ContainerPort

		// A command would have to run in the application's container, twenty times a second.
		if probe := p.pod.withNumbers(cmp.Or(p.entry.owner, p.main).Readiness); probe != nil && probe.Exec == nil {
			s.Health = &probe.ProbeHandler
		}
	}
	return s
}

// moveName gives the name of the application's port to the guard's. Probes and hooks get the number, so they still go to the application.
// The application's container declares the guard's port, because Services find those of native sidecars only since Kubernetes 1.33.
func (p *plan) moveName() {
	name := p.entry.name()
	for _, c := range p.pod.all() {
		for _, port := range mapsAt(c.fields, "ports") {
			if port["name"] == name {
				delete(port, "name")
			}
		}

		handlers := slices.Concat(mapsAt(c.fields, "lifecycle", "postStart"), mapsAt(c.fields, "lifecycle", "preStop"),
			mapsAt(c.fields, "startupProbe"), mapsAt(c.fields, "readinessProbe"), mapsAt(c.fields, "livenessProbe"))
		for _, handler := range handlers {
			for _, action := range slices.Concat(mapsAt(handler, "httpGet"), mapsAt(handler, "tcpSocket")) {
				if action["port"] == name {
					action["port"] = int64(p.entry.port.ContainerPort)
				}
			}
		}
	}

	add(p.main.fields, "ports", encode(corev1.ContainerPort{Name: name, ContainerPort: podconfig.PortCallers, Protocol: corev1.ProtocolTCP}))
}

// storeVariables has PENTAD_STORE, which is the same in all units, and the variables that pentad run sets on a machine.
func (p *plan) storeVariables() (env []any) {
	for i, store := range p.stores {
		if i == 0 {
			env = append(env, encode(corev1.EnvVar{Name: "PENTAD_STORE", Value: store.Address()}))
		}
		name := "PENTAD_STORE_" + strings.ToUpper(strings.ReplaceAll(store.Name, "-", "_"))
		env = append(env, encode(corev1.EnvVar{Name: name, Value: store.Address()}))
	}
	return env
}

func podVariables() (env []any) {
	for _, pair := range [][2]string{
		{podconfig.EnvName, "metadata.name"}, {podconfig.EnvNamespace, "metadata.namespace"}, {podconfig.EnvIP, "status.podIP"},
	} {
		from := &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: pair[1]}}
		env = append(env, encode(corev1.EnvVar{Name: pair[0], ValueFrom: from}))
	}
	return env
}

// setEnv puts variables first, so that later ones can use them as $(NAME). They replace declared ones.
func setEnv(c *container, variables []any) {
	if len(variables) == 0 {
		return
	}

	names := map[string]bool{}
	for _, variable := range mapsAt(variables) {
		names[fmt.Sprint(variable["name"])] = true
	}
	declared, _ := c.fields["env"].([]any)
	c.fields["env"] = slices.Concat(variables, slices.DeleteFunc(declared, func(item any) bool {
		variable, _ := item.(map[string]any)
		return names[fmt.Sprint(variable["name"])]
	}))
}

func get(port int32, path string) *corev1.HTTPGetAction {
	return &corev1.HTTPGetAction{Port: intstr.FromInt32(port), Path: path}
}

// everySecond returns a probe that fails after a number of seconds.
func everySecond(port int32, path string, failures int32) *corev1.Probe {
	handler := corev1.ProbeHandler{HTTPGet: get(port, path)}
	return &corev1.Probe{ProbeHandler: handler, PeriodSeconds: 1, TimeoutSeconds: 3, FailureThreshold: failures}
}

// nativeSidecar returns a container that Pod Security's level restricted allows. It names no user, because OpenShift chooses one.
func nativeSidecar(name, image string) corev1.Container {
	return corev1.Container{
		Name:                     name,
		Image:                    image,
		RestartPolicy:            new(corev1.ContainerRestartPolicyAlways),
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		SecurityContext: &corev1.SecurityContext{
			AllowPrivilegeEscalation: new(false),
			ReadOnlyRootFilesystem:   new(true),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile:           &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
	}
}

func (p *plan) sidecar(settings podconfig.Settings) map[string]any {
	c := nativeSidecar(sidecarName, p.sidecarImage)
	if user := p.pod.Spec.SecurityContext.RunAsUser; user == nil || *user != 0 {
		c.SecurityContext.RunAsNonRoot = new(true)
	}

	c.StartupProbe = everySecond(podconfig.PortSidecar, podconfig.PathStarted, 600)
	if p.When == "" && p.entry != nil {
		c.ReadinessProbe = everySecond(podconfig.PortSidecar, podconfig.PathReady, 3)
	}

	c.VolumeMounts = ownMounts()
	if p.When != "" {
		settings.Program = &podconfig.Program{When: p.When}
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: binVolume, MountPath: podconfig.DirBin})
	}
	if p.envoy != "" {
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: envoyVolume, MountPath: podconfig.DirEnvoy})
	}
	c.Command = []string{"pentad", "pod", "sidecar", "--settings", settings.String()}

	fields := encode(c)
	fields["env"], fields["resources"] = podVariables(), p.sidecarResources
	return fields
}

func ownMounts() []corev1.VolumeMount {
	return []corev1.VolumeMount{
		{Name: identityVolume, MountPath: podconfig.DirIdentity, ReadOnly: true},
		{Name: dataVolume, MountPath: podconfig.DirData},
	}
}

// envoyContainer runs as the application's user, because Envoy's usual image names root.
func (p *plan) envoyContainer() map[string]any {
	c := nativeSidecar(envoyName, p.envoyImage)
	c.Command = []string{
		"envoy", "--config-path", podconfig.EnvoyBootstrap, "--disable-hot-restart", "--concurrency", "2", "--log-level", "warn",
	}
	c.VolumeMounts = []corev1.VolumeMount{{Name: envoyVolume, MountPath: podconfig.DirEnvoy, ReadOnly: true}}
	c.StartupProbe = everySecond(podconfig.PortSidecar, podconfig.PathEnvoy, 600)

	own := p.main.SecurityContext
	c.SecurityContext.RunAsUser, c.SecurityContext.RunAsGroup, c.SecurityContext.RunAsNonRoot = own.RunAsUser, own.RunAsGroup, own.RunAsNonRoot

	fields := encode(c)
	fields["resources"] = p.envoyResources
	return fields
}

func (p *plan) volumes() []any {
	identity := &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{
		{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Audience: "pentad/" + p.site.Cluster, Path: podconfig.FileToken}},
		{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: "pentad-ca"}}},
	}}
	empty := func(name string, medium corev1.StorageMedium) any {
		return encode(corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{Medium: medium}}})
	}

	volumes := []any{
		encode(corev1.Volume{Name: identityVolume, VolumeSource: corev1.VolumeSource{Projected: identity}}),
		empty(dataVolume, corev1.StorageMediumMemory),
	}
	if p.When != "" {
		volumes = append(volumes, empty(binVolume, corev1.StorageMediumDefault))
	}
	if p.envoy != "" {
		volumes = append(volumes, empty(envoyVolume, corev1.StorageMediumMemory))
	}
	return volumes
}

// drainFirst delays SIGTERM for the pod's containers until callers have left. A container's own hook stays.
func (p *plan) drainFirst(sidecar map[string]any) {
	port := int32(podconfig.PortSidecar)
	if p.When != "" {
		port = podconfig.PortWrapper
	}
	hook := corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{HTTPGet: get(port, podconfig.PathDrain)}}

	for _, c := range p.pod.Spec.Containers {
		switch lifecycle, _ := c.fields["lifecycle"].(map[string]any); {
		case c.Lifecycle.PreStop != nil:
			sidecar["lifecycle"] = encode(hook) // the kubelet runs it at the same time
		case lifecycle == nil:
			c.fields["lifecycle"] = encode(hook)
		default:
			lifecycle["preStop"] = encode(hook.PreStop)
		}
	}

	grace := int64(*cmp.Or(p.pod.Spec.GraceSeconds, new(int32(defaultGraceSeconds))))
	p.pod.spec["terminationGracePeriodSeconds"] = grace + podconfig.DrainSeconds
}

// wrap lets Pentad start and stop the main container's program.
func (p *plan) wrap(settings podconfig.Settings) {
	c := p.main
	lease := strings.ToLower(p.Object.GetKind()) + "." + p.Name
	settings.Program = &podconfig.Program{
		When:      p.When,
		Lease:     lease[:min(len(lease), maxLease)],
		Startup:   p.pod.withNumbers(c.Startup),
		Readiness: p.pod.withNumbers(c.Readiness),
		Liveness:  p.pod.withNumbers(c.Liveness),
	}

	if p.scheduled() {
		settings.Program.Ends = podconfig.Scheduled
	} else if p.pod.ends() {
		settings.Program.Ends = podconfig.Once
	}
	if grace := p.pod.Spec.GraceSeconds; grace != nil {
		settings.Program.StopSeconds = int64(min(max(*grace, 1), maxStopSeconds))
	}

	prepend(c.fields, "command", podconfig.Executable, "pod", "run", "--settings", settings.String(), "--")
	setEnv(c, podVariables())
	for _, mount := range append(ownMounts(), corev1.VolumeMount{Name: binVolume, MountPath: podconfig.DirBin, ReadOnly: true}) {
		add(c.fields, "volumeMounts", encode(mount))
	}

	if p.entry != nil {
		_ = unstructured.SetNestedField(p.Templates[0], "true", "metadata", "labels", podconfig.LabelWrapped) // readPod has checked the types
	}

	p.probeWrapper()
	growMemory(c)
}

// probeWrapper sends the kubelet's probes to the wrapper, which runs them only while the program runs. Their periods and thresholds stay.
func (p *plan) probeWrapper() {
	c := p.main
	through := func(own *corev1.Probe, path string) map[string]any {
		probe := *own
		probe.ProbeHandler = corev1.ProbeHandler{HTTPGet: get(podconfig.PortWrapper, path)}
		return encode(probe)
	}

	delete(c.fields, "startupProbe")
	if own := cmp.Or(c.Liveness, c.Startup); own != nil {
		c.fields["livenessProbe"] = through(own, podconfig.PathAlive)
	}
	if c.Readiness != nil || !p.pod.ends() {
		c.fields["readinessProbe"] = through(cmp.Or(c.Readiness, everySecond(0, "", 3)), podconfig.PathReady)
	}
}

// growMemory makes room for the wrapper in a container with a memory limit.
func growMemory(c *container) {
	limit, _, _ := unstructured.NestedFieldNoCopy(c.fields, "resources", "limits", "memory")
	if !quantityForm.MatchString(fmt.Sprint(limit)) {
		return
	}

	grown := resource.MustParse(fmt.Sprint(limit))
	if grown.IsZero() {
		return // it means no limit
	}
	grown.Add(resource.MustParse(wrapperMemory))
	_ = unstructured.SetNestedField(c.fields, grown.String(), "resources", "limits", "memory") // the path exists
}
