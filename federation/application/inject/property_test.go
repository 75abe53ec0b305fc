package inject_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	kjson "sigs.k8s.io/json"

	"pentad.dev/pentad/internal/foundation/podconfig"
)

// randomServer returns a Deployment and its Service that injection must take. The first container serves at 8080.
func randomServer(r *rand.Rand) (d appsv1.Deployment, s corev1.Service) {
	maybe := func() bool { return r.IntN(2) == 0 }
	port := corev1.ContainerPort{ContainerPort: 8080}
	if maybe() {
		port.Name = "http"
	}
	reference := func() intstr.IntOrString {
		if port.Name != "" && maybe() {
			return intstr.FromString(port.Name)
		}
		return intstr.FromInt32(port.ContainerPort)
	}
	probe := func() *corev1.Probe {
		return []*corev1.Probe{
			nil,
			{ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: "/$(A)", Port: reference()}}},
			{ProbeHandler: corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: reference()}}},
			{ProbeHandler: corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: []string{"test", `"$$`}}}},
		}[r.IntN(4)]
	}

	pod := &d.Spec.Template.Spec
	pod.Containers = []corev1.Container{{
		Name: "main", Command: []string{"serve", "--"}, Ports: []corev1.ContainerPort{port},
		StartupProbe: probe(), ReadinessProbe: probe(), LivenessProbe: probe(),
	}}
	for i := range r.IntN(3) {
		pod.Containers = append(pod.Containers, corev1.Container{Name: fmt.Sprint("c", i), LivenessProbe: probe()})
	}
	for i := range r.IntN(3) {
		pod.InitContainers = append(pod.InitContainers, corev1.Container{Name: fmt.Sprint("i", i)})
	}

	d.APIVersion, d.Kind, d.Name, d.Spec.Template.Labels = "apps/v1", "Deployment", "orders", map[string]string{"app": "orders"}
	d.Annotations = map[string]string{
		"pentad.dev/inject": "true", "pentad.dev/container": "main", "pentad.dev/run": []string{"everywhere", "active", "single"}[r.IntN(3)],
	}
	if maybe() {
		d.Annotations["pentad.dev/envoy"] = "calls"
	}

	s.APIVersion, s.Kind, s.Name = "v1", "Service", "orders"
	s.Spec = corev1.ServiceSpec{Selector: d.Spec.Template.Labels, Ports: []corev1.ServicePort{{Port: 80, TargetPort: reference()}}}
	return d, s
}

// resolve finds a port as Kubernetes does. It returns 0 for an unknown name, and -1 for one that is there twice.
func resolve(pod corev1.PodSpec, port intstr.IntOrString) int32 {
	number := port.IntVal
	for _, c := range pod.Containers {
		for _, declared := range c.Ports {
			if port.StrVal != "" && declared.Name == port.StrVal {
				if number != 0 {
					return -1
				}
				number = declared.ContainerPort
			}
		}
	}
	return number
}

func strictly[T any](t *testing.T, object map[string]any) (typed T) {
	if unknown, err := kjson.UnmarshalStrict(must(json.Marshal(object)), &typed); err != nil || len(unknown) > 0 {
		t.Fatalf("%v %v in %v", err, unknown, object)
	}
	return typed
}

func TestCallsGoToTheGuardAndProbesToTheApplication(t *testing.T) {
	for seed := range uint64(300) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			before, service := randomServer(rand.New(rand.NewPCG(seed, 48)))
			text := fmt.Sprintf("%s\n---\n%s", must(json.Marshal(before)), must(json.Marshal(service)))
			objects := must(render(text, siteWith("rz01", "rz02")))
			if !reflect.DeepEqual(objects, must(render(text, siteWith("rz01", "rz02")))) {
				t.Fatal("two renderings differ")
			}

			old := before.Spec.Template.Spec
			target := strictly[corev1.Service](t, objects[2].Object).Spec.Ports[0].TargetPort
			if old.Containers[0].Ports[0].Name != "" && resolve(old, target) != 8080 {
				t.Errorf("the targetPort %s doesn't lead to the pods from before injection", &target)
			}

			for _, object := range objects[:2] {
				pod := strictly[appsv1.Deployment](t, object.Object).Spec.Template.Spec
				if got := resolve(pod, target); got != podconfig.PortCallers {
					t.Errorf("the Service leads to the port %d", got)
				}
				checkSidecars(t, old, pod)
				checkProbes(t, pod, before.Annotations["pentad.dev/run"] != "everywhere")
			}
		})
	}
}

func checkSidecars(t *testing.T, old, pod corev1.PodSpec) {
	added := pod.InitContainers[:len(pod.InitContainers)-len(old.InitContainers)]
	for _, c := range added {
		s := c.SecurityContext
		restricted := !*s.AllowPrivilegeEscalation && s.Capabilities.Drop[0] == "ALL" && s.SeccompProfile.Type == "RuntimeDefault"
		if !strings.HasPrefix(c.Name, "pentad") || *c.RestartPolicy != "Always" || c.StartupProbe == nil || !restricted || s.RunAsUser != nil {
			t.Errorf("the added container is %+v", c)
		}
	}

	settings := must(podconfig.Parse(added[0].Command[4]))
	if settings.Port != 8080 || settings.Stores[0].Port != 15432 || strings.Contains(added[0].Command[4], "$") {
		t.Errorf("the settings are %s", added[0].Command[4])
	}

	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, mount := range c.VolumeMounts {
			if !slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name }) {
				t.Errorf("container %s mounts %s, which is no volume", c.Name, mount.Name)
			}
		}
	}
}

func checkProbes(t *testing.T, pod corev1.PodSpec, wrapped bool) {
	var probes []*corev1.Probe
	for i, c := range pod.Containers {
		if i > 0 || !wrapped {
			probes = append(probes, c.StartupProbe, c.ReadinessProbe, c.LivenessProbe)
			continue
		}

		program := must(podconfig.Parse(c.Command[4])).Program
		probes = append(probes, program.Startup, program.Readiness, program.Liveness)
		if !slices.Equal(c.Command[5:], []string{"--", "serve", "--"}) || c.StartupProbe != nil ||
			c.ReadinessProbe.HTTPGet.Port.IntVal != podconfig.PortWrapper {
			t.Errorf("the wrapped container is %+v", c)
		}
	}

	for _, p := range probes {
		if p == nil {
			continue
		}
		if p.HTTPGet != nil && resolve(pod, p.HTTPGet.Port) != 8080 || p.TCPSocket != nil && resolve(pod, p.TCPSocket.Port) != 8080 {
			t.Errorf("the probe %+v doesn't go to the application", p)
		}
	}
}

// Servers render what users write, so no input may end them.
func FuzzInject(f *testing.F) {
	for _, name := range []string{"service", "numbers", "single", "jobs"} {
		f.Add(input(name))
	}

	f.Fuzz(func(t *testing.T, text string) {
		objects, _ := render(text, siteWith("rz01", "rz02"))
		for _, object := range objects {
			if !reflect.DeepEqual(object, object.DeepCopy()) { // it panics for a value that isn't JSON
				t.Errorf("%v differs from its copy", object)
			}
		}
	})
}

// Charts write null for any empty field, and users write any type.
func TestNoValueOfAWrongTypeCausesAPanic(t *testing.T) {
	for _, name := range []string{"service", "numbers", "single", "jobs"} {
		var documents []any
		for _, resource := range must(contentOf(input(name))).Resources {
			var value any
			must(0, json.Unmarshal(resource.Raw, &value))
			documents = append(documents, value)
		}

		replaceEach(documents, func() {
			var text string
			for _, document := range documents {
				text += fmt.Sprintf("---\n%s\n", must(json.Marshal(document)))
			}
			_, _ = render(text, siteWith("rz01"))
		})
	}
}

// replaceEach calls try with each value inside a tree replaced by values of all types.
func replaceEach(tree any, try func()) {
	visit := func(own any, set func(any)) {
		for _, wrong := range []any{nil, "", -1, []any{nil}, map[string]any{}} {
			set(wrong)
			try()
		}
		set(own)
		replaceEach(own, try)
	}

	switch tree := tree.(type) {
	case []any:
		for i, own := range tree {
			visit(own, func(value any) { tree[i] = value })
		}
	case map[string]any:
		for key, own := range tree {
			visit(own, func(value any) { tree[key] = value })
		}
	}
}
