package inject

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	kjson "k8s.io/apimachinery/pkg/util/json"

	"pentad.dev/pentad/internal/foundation/podconfig"
)

// pod has the fields of a pod template that injection reads. Changes go to the template itself, so that unknown fields stay.
type pod struct {
	Metadata struct {
		Labels map[string]string `json:"labels"`
	} `json:"metadata"`
	Spec struct {
		InitContainers []*container `json:"initContainers"`
		Containers     []*container `json:"containers"`
		Volumes        []struct {
			Name string `json:"name"`
		} `json:"volumes"`
		HostNetwork           bool                      `json:"hostNetwork"`
		HostPID               bool                      `json:"hostPID"`
		ShareProcessNamespace bool                      `json:"shareProcessNamespace"`
		OS                    corev1.PodOS              `json:"os"`
		RestartPolicy         string                    `json:"restartPolicy"`
		GraceSeconds          *int32                    `json:"terminationGracePeriodSeconds"`
		SecurityContext       corev1.PodSecurityContext `json:"securityContext"`
	} `json:"spec"`

	// spec is part of the template.
	spec map[string]any
}

type container struct {
	Name            string                 `json:"name"`
	Command         []string               `json:"command"`
	Env             []any                  `json:"env"`
	Ports           []corev1.ContainerPort `json:"ports"`
	VolumeMounts    []corev1.VolumeMount   `json:"volumeMounts"`
	Startup         *corev1.Probe          `json:"startupProbe"`
	Readiness       *corev1.Probe          `json:"readinessProbe"`
	Liveness        *corev1.Probe          `json:"livenessProbe"`
	Lifecycle       corev1.Lifecycle       `json:"lifecycle"`
	SecurityContext corev1.SecurityContext `json:"securityContext"`

	// fields is part of the template.
	fields map[string]any
}

// decode reads a part of an object into a type.
func decode(value, into any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return kjson.Unmarshal(text, into)
}

// encode reverses decode.
func encode(value any) (fields map[string]any) {
	_ = decode(value, &fields) // the callers pass structs of the Kubernetes API
	return fields
}

func readPod(template map[string]any) (*pod, error) {
	p := &pod{}
	if err := decode(template, p); err != nil {
		return nil, fmt.Errorf("its pod template has a field of a wrong type: %w", err)
	}
	if len(p.Spec.Containers) == 0 || slices.Contains(p.all(), nil) {
		return nil, errors.New("its pod template has no container, or an empty one; correct spec.containers and spec.initContainers")
	}

	p.spec = template["spec"].(map[string]any)
	for field, list := range map[string][]*container{"initContainers": p.Spec.InitContainers, "containers": p.Spec.Containers} {
		for i, c := range list {
			c.fields = p.spec[field].([]any)[i].(map[string]any)
		}
	}
	return p, nil
}

func (p *pod) all() []*container { return slices.Concat(p.Spec.Containers, p.Spec.InitContainers) }

// ends reports whether the pod runs to completion.
func (p *pod) ends() bool {
	return p.Spec.RestartPolicy == "Never" || p.Spec.RestartPolicy == "OnFailure"
}

func isTCP(protocol corev1.Protocol) bool { return protocol == "" || protocol == corev1.ProtocolTCP }

// find returns the TCP port with a name or number, and the container that declares it. A number needs no declaration. The result's
// number is 0 if the pod has no such port.
func (p *pod) find(want intstr.IntOrString) (corev1.ContainerPort, *container) {
	for _, c := range p.all() {
		for _, port := range c.Ports {
			if isTCP(port.Protocol) && (want == intstr.FromString(port.Name) || want == intstr.FromInt32(port.ContainerPort)) {
				return port, c
			}
		}
	}
	return corev1.ContainerPort{ContainerPort: want.IntVal}, nil
}

// withNumbers returns a copy of a probe that names its port by number. probe may be nil.
func (p *pod) withNumbers(probe *corev1.Probe) *corev1.Probe {
	probe = probe.DeepCopy()
	if port := portOf(probe); port != nil {
		found, _ := p.find(*port)
		*port = intstr.FromInt32(found.ContainerPort)
	}
	return probe
}

// portOf returns the port of a probe, if that may be a name.
func portOf(probe *corev1.Probe) *intstr.IntOrString {
	switch {
	case probe == nil:
		return nil
	case probe.HTTPGet != nil:
		return &probe.HTTPGet.Port
	case probe.TCPSocket != nil:
		return &probe.TCPSocket.Port
	}
	return nil
}

func (c *container) probes() []*corev1.Probe {
	return []*corev1.Probe{c.Startup, c.Readiness, c.Liveness}
}

// checkPod refuses a pod in which the sidecar can't work.
func (p *plan) checkPod() error {
	ports := 0
	for _, c := range p.pod.all() {
		ports += len(c.Ports)
	}

	switch spec := &p.pod.Spec; {
	case ports > MaxPorts:
		return fmt.Errorf("its pods have %d ports, but injection takes at most %d", ports, MaxPorts)
	case len(p.pod.all()) > MaxContainers:
		return fmt.Errorf("its pods have %d containers, but injection takes at most %d", len(p.pod.all()), MaxContainers)
	case spec.HostNetwork:
		return errors.New("hostNetwork is true, so every process of the node could use the sidecar's way to the stores; remove hostNetwork")
	case spec.OS.Name == corev1.Windows:
		return errors.New("os.name is windows, but the sidecar needs Linux; remove the injection")
	}

	for _, c := range p.pod.all() {
		if c.Name == sidecarName || c.Name == envoyName {
			return fmt.Errorf("it has a container named %s already; inject the original objects, or rename the container", c.Name)
		}
		for _, mount := range c.VolumeMounts {
			if strings.HasPrefix(mount.MountPath+"/", podconfig.Root+"/") {
				return fmt.Errorf("container %s mounts a volume at %s, where Pentad mounts its own; choose another mountPath", c.Name, mount.MountPath)
			}
		}
		for _, probe := range c.probes() {
			if port := portOf(p.pod.withNumbers(probe)); port != nil && port.IntVal == 0 {
				return fmt.Errorf("a probe of container %s has the port %q, which the pod doesn't declare; correct it", c.Name, portOf(probe).String())
			}
		}
	}

	for _, volume := range p.pod.Spec.Volumes {
		if slices.Contains([]string{identityVolume, dataVolume, binVolume, envoyVolume}, volume.Name) {
			return fmt.Errorf("it has a volume named %s already; rename the volume", volume.Name)
		}
	}
	return nil
}

// findMain returns the application's container. Only wrapping needs to be sure of it.
func (p *plan) findMain() (*container, error) {
	all := p.pod.Spec.Containers
	named := slices.IndexFunc(all, func(c *container) bool { return c.Name == p.container })

	switch {
	case p.container != "" && named < 0:
		return nil, fmt.Errorf("the annotation %s is %q, but spec.containers has no such container; correct it", Container, p.container)
	case p.container != "":
		return all[named], nil
	case len(all) > 1 && p.When != "":
		return nil, fmt.Errorf("it runs when %s, but Pentad can start and stop only one of its %d containers; name that one in the annotation %s",
			p.When, len(all), Container)
	case p.entry != nil && slices.Contains(all, p.entry.owner):
		return p.entry.owner, nil
	}
	return all[0], nil
}

// checkPorts refuses a port that two processes of the pod would listen at.
func (p *plan) checkPorts() error {
	taken := map[int32]string{}
	for port := int32(podconfig.PortCallers); port <= podconfig.PortBehindEnvoy; port++ {
		taken[port] = "the sidecar"
	}
	if p.envoy != "" {
		taken[podconfig.PortEnvoyAdmin], taken[podconfig.PortEnvoyCalls] = "Envoy", "Envoy"
	}

	for _, store := range p.stores {
		if user := taken[store.Port]; user != "" {
			return fmt.Errorf("store %s would get the port %d, which %s needs; choose another in the annotation %s",
				store.Name, store.Port, user, StorePort)
		}
		taken[store.Port] = "store " + store.Name + " (see the annotation " + StorePort + ")"
	}

	var used []int32
	if p.entry != nil {
		used = append(used, p.entry.port.ContainerPort)
	}
	for _, c := range p.pod.all() {
		for _, port := range c.Ports {
			if port.Name == GuardPortName {
				return fmt.Errorf("container %s has a port named %s already; rename the port", c.Name, GuardPortName)
			}
			if isTCP(port.Protocol) {
				used = append(used, port.ContainerPort)
			}
		}
	}

	for _, port := range used {
		if user := taken[port]; user != "" {
			return fmt.Errorf("the pod uses the port %d, which %s needs; choose another port", port, user)
		}
	}
	return nil
}

// checkWrapping refuses a container that the wrapper couldn't start, or couldn't stop in time.
func (p *plan) checkWrapping() error {
	remedy := `or set the annotation pentad.dev/run to "everywhere"`
	switch {
	case p.When == "":
		return nil
	case len(p.main.Command) == 0:
		return fmt.Errorf("it runs when %s, so Pentad must start container %s, but that has no command; copy the image's ENTRYPOINT "+
			"(or without one, its CMD) into command, %s", p.When, p.main.Name, remedy)
	case p.pod.Spec.HostPID || p.pod.Spec.ShareProcessNamespace:
		return fmt.Errorf("it runs when %s, but with hostPID or shareProcessNamespace its processes could outlive their container; "+
			"remove that field, %s", p.When, remedy)
	case p.main.Lifecycle.PostStart != nil:
		return fmt.Errorf("it runs when %s, but lifecycle.postStart of container %s would also run while the program doesn't; "+
			"move the hook into command, %s", p.When, p.main.Name, remedy)
	case p.When == "single" && p.scheduled():
		for _, job := range mapsAt(p.Object.Object, "spec", "jobTemplate", "spec") {
			if n, _ := job["parallelism"].(int64); n > 1 {
				return fmt.Errorf(`it runs when single, so all but one of the %d pods in parallelism would be skipped; remove parallelism, `+
					`or set the annotation pentad.dev/run to "active"`, n)
			}
		}
	}
	return nil
}

func (p *plan) scheduled() bool {
	return p.Object.GroupVersionKind().GroupKind().String() == "CronJob.batch"
}

func (p *plan) checkEnvoy() error {
	switch {
	case p.envoy != podconfig.EnvoyAccess:
		return nil
	case p.entry == nil:
		return fmt.Errorf(`the annotation %s is "access", but no Service leads to the pods; choose "calls"`, Envoy)
	case p.When == "single":
		return fmt.Errorf(`the annotation %s is "access", but with single the pods pass requests to each other without Envoy; `+
			`set the annotation pentad.dev/run to "active"`, Envoy)
	}
	return nil
}

// describe lists ports for a message.
func describe(ports []int32) string {
	var texts []string
	for _, port := range ports[:min(len(ports), 8)] {
		texts = append(texts, strconv.Itoa(int(port)))
	}
	return strings.Join(texts, ", ")
}

// mapsAt follows a path of fields through all elements of the lists on its way.
func mapsAt(value any, path ...string) (found []map[string]any) {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			found = append(found, mapsAt(element, path...)...)
		}
	case map[string]any:
		if len(path) == 0 {
			return []map[string]any{v}
		}
		return mapsAt(v[path[0]], path[1:]...)
	}
	return found
}
