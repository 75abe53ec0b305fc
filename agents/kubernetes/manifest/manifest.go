package manifest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/mcs-api/config/crd"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// Join returns the manifest with which a cluster joins, for `kubectl apply -f -`. Without tokens it is that for an upgrade.
func Join(c Config) ([]byte, error) {
	objects, err := Bare(c)
	if err != nil {
		return nil, err
	}
	namespace, err := encode([]runtime.Object{c.namespace()})
	if err != nil {
		return nil, err
	}
	if c.NoCRDs {
		return join(namespace, objects), nil
	}
	definitions, err := crds()
	if err != nil {
		return nil, err
	}
	return join(definitions, namespace, objects), nil
}

// Bare is Join without the namespace and the CRDs. It is for tools that delete each object before they create it, and with these would
// delete the agent's Secret, the relays' volumes and all ServiceExports.
func Bare(c Config) ([]byte, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	objects, err := c.objects()
	if err != nil {
		return nil, err
	}
	return encode(objects)
}

// kept returns the annotations of an object that Helm, Argo CD and Flux must never delete.
func kept() map[string]string {
	return map[string]string{
		"helm.sh/resource-policy": "keep", "argocd.argoproj.io/sync-options": "Prune=false,Delete=false", "kustomize.toolkit.fluxcd.io/prune": "disabled",
	}
}

// crds returns the CRDs of the Multi-Cluster Services API.
func crds() ([]byte, error) {
	var all [][]byte
	for _, text := range [][]byte{crd.ServiceExportCRD, crd.ServiceImportCRD} {
		var object unstructured.Unstructured
		if err := yamlfile.Default().Unmarshal(text, &object); err != nil {
			return nil, err
		}
		object.SetAnnotations(labels.Merge(object.GetAnnotations(), kept()))
		text, err := yaml.Marshal(&object)
		if err != nil {
			return nil, err
		}
		all = append(all, text)
	}
	return join(all...), nil
}

// Secrets returns only the Secrets with the tokens, which the chart doesn't have.
func Secrets(c Config) ([]byte, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	return encode(c.tokens())
}

// objects returns everything but the CRDs and the namespace.
func (c Config) objects() ([]runtime.Object, error) {
	agentFile, err := c.agentFile()
	if err != nil {
		return nil, err
	}
	relayFiles, err := c.relayFiles()
	if err != nil {
		return nil, err
	}
	agentFiles := map[string]string{"agent.yaml": agentFile}
	if c.CA != "" {
		agentFiles[caFile], relayFiles[caFile] = c.CA, c.CA
	}
	// Leave reverses the order, so the agent loses its rights before its limits.
	objects := slices.Concat(namePolicy(), c.importsPolicy(), c.accounts())
	objects = append(objects, c.rights()...)
	objects = append(objects, c.proxyRights()...)
	objects = append(objects, c.externalMetricsRights()...)
	objects = append(objects,
		&corev1.ConfigMap{ObjectMeta: c.named(Agent, Agent), Data: agentFiles},
		&corev1.ConfigMap{ObjectMeta: c.named(Relay, Relay), Data: relayFiles})
	// The Lease follows the rights. Otherwise `kubectl replace --force` would delete it while the agent can still create it again.
	objects = append(objects, &coordinationv1.Lease{ObjectMeta: c.named(Agent, Agent)})
	objects = append(objects, c.tokens()...)
	objects = append(objects, c.services()...)
	objects = append(objects, c.policies()...)
	objects = append(objects, c.budgets()...)
	return append(objects, c.defaultRequests(), c.agent(agentFiles), c.relays(relayFiles)), nil
}

// Leave is LeaveCluster without the admission policy that has the cluster's name. That policy has no effect without the other objects.
func Leave() ([]byte, error) { return LeaveCluster("") }

// LeaveCluster returns what `kubectl delete -f -` removes when a cluster has left: each object by its name. CRDs and the namespace stay, with the
// objects of others.
func LeaveCluster(name string) ([]byte, error) {
	// These are deleted last, when the agent has no right to create them again.
	own := metav1.ObjectMeta{Name: Agent, Namespace: Namespace}
	objects := []runtime.Object{&corev1.Secret{ObjectMeta: own}, &coordinationv1.Lease{ObjectMeta: own}}
	for i := range relays {
		objects = append(objects, &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: dataVolume + "-" + podOf(i), Namespace: Namespace}})
	}
	made, err := Config{Cluster: name, Imports: name != "", ExternalMetrics: true, Tokens: Tokens{Agent: "used", Relays: make([]string, relays)}}.objects()
	if err != nil {
		return nil, err
	}
	made = slices.DeleteFunc(made, func(o runtime.Object) bool { _, is := o.(*coordinationv1.Lease); return is })
	// The workloads go first, so that they make nothing again. The ClusterRole comes after its binding, and what it owns goes with it.
	return deletions(append(objects, made...))
}

// LeaveName returns only those objects of LeaveCluster that the manifest of no other name has.
func LeaveName(name string) ([]byte, error) {
	return deletions(Config{Cluster: name, Imports: true}.importsPolicy())
}

// deletions returns the kinds and names of objects, in reverse order.
func deletions(objects []runtime.Object) ([]byte, error) {
	var all [][]byte
	for _, object := range slices.Backward(objects) {
		kinds, _, err := scheme.Scheme.ObjectKinds(object)
		if err != nil {
			return nil, err
		}
		at, names := object.(metav1.Object), map[string]string{}
		if names["name"] = at.GetName(); at.GetNamespace() != "" {
			names["namespace"] = at.GetNamespace()
		}
		text, err := yaml.Marshal(map[string]any{"apiVersion": kinds[0].GroupVersion().String(), "kind": kinds[0].Kind, "metadata": names})
		if err != nil {
			return nil, err
		}
		all = append(all, text)
	}
	return join(all...), nil
}

func (c Config) namespace() *corev1.Namespace {
	meta := c.named(Namespace, Namespace)
	meta.Namespace, meta.Annotations = "", kept()
	meta.Labels["pod-security.kubernetes.io/enforce"] = "restricted"
	return &corev1.Namespace{ObjectMeta: meta}
}

// tokens returns the Secrets with the tokens. The agent's pods see only their own.
func (c Config) tokens() []runtime.Object {
	var secrets []runtime.Object
	secret := func(component string, files map[string]string) {
		secrets = append(secrets, &corev1.Secret{ObjectMeta: c.named(tokens(component), component), Type: corev1.SecretTypeOpaque, StringData: files})
	}
	if c.Tokens.Agent != "" {
		secret(Agent, map[string]string{tokenOf("agent"): c.Tokens.Agent})
	}
	if len(c.Tokens.Relays) > 0 {
		files := map[string]string{}
		for i, name := range RelayNames() {
			files[tokenOf(name)] = c.Tokens.Relays[i]
		}
		secret(Relay, files)
	}
	return secrets
}

// encode returns the YAML documents of objects.
func encode(objects []runtime.Object) ([]byte, error) {
	var all [][]byte
	for _, object := range objects {
		kinds, _, err := scheme.Scheme.ObjectKinds(object)
		if err != nil {
			return nil, err
		}
		object.GetObjectKind().SetGroupVersionKind(kinds[0])
		text, err := json.Marshal(object)
		if err != nil {
			return nil, err
		}
		var fields map[string]any
		if err := json.Unmarshal(text, &fields); err != nil {
			return nil, err
		}
		delete(fields, "status")
		if text, err = yaml.Marshal(declared(fields)); err != nil {
			return nil, fmt.Errorf("%s: %w", kinds[0].Kind, err)
		}
		all = append(all, text)
	}
	return join(all...), nil
}

// declared leaves out what Kubernetes' types encode although nothing was declared: empty values, and the status of claims.
func declared(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			if status, ok := field.(map[string]any); field == nil || name == "status" && ok && len(status) == 0 {
				delete(value, name)
				continue
			}
			declared(field)
		}
	case []any:
		for _, item := range value {
			declared(item)
		}
	}
	return value
}

// join puts YAML documents into one stream.
func join(documents ...[]byte) []byte { return bytes.Join(documents, []byte("---\n")) }
