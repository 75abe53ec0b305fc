package apply

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/federation/application"
)

var (
	secrets  = corev1.SchemeGroupVersion.WithResource("secrets")
	accounts = corev1.SchemeGroupVersion.WithResource("serviceaccounts")

	absent = verdictOf(application.Missing, "doesn't exist; create it in this cluster")
)

// lookUp asks the cluster about a reference. The verdict's message continues a sentence whose subject is the reference.
func (p *pass) lookUp(ctx context.Context, ref reference) (verdict, error) {
	deployer := p.cluster.asDeployer(ctx, ref.namespace)
	switch ref.kind {
	case kindSecret:
		return p.lookUpSecret(deployer, ref)
	case kindPriorityClass, kindRuntimeClass:
		return p.lookUpPodClass(deployer, ref)
	case kindStorageClass:
		return p.lookUpStorageClass(ctx, ref)
	case kindClaim:
		return p.lookUpClaim(ctx, ref)
	case kindAccount: // the agent may list these, but not get them
		named := metav1.ListOptions{FieldSelector: "metadata.name=" + ref.name}
		list, err := p.cluster.Resource(accounts).Namespace(ref.namespace).List(ctx, named)
		if err == nil && len(list.Items) == 0 {
			return absent, nil
		}
		return verdict{}, err
	}

	live, err := p.cluster.Resource(configMaps).Namespace(ref.namespace).Get(deployer, ref.name, metav1.GetOptions{})
	if err != nil {
		return absent, ignoreNotFound(err)
	}
	return lacking(ref.keys, func(key string) bool { return hasKey(live, key) }), nil
}

func hasKey(configMap *unstructured.Unstructured, key string) bool {
	return field(configMap, "data", key) != nil || field(configMap, "binaryData", key) != nil
}

// ownKeys checks the keys of a ConfigMap of the release. Another client may have added one.
func ownKeys(o *object, keys []string) verdict {
	return lacking(keys, func(key string) bool {
		data, _ := field(o.declared, "data").(map[string]any)
		_, declared := data[key]
		dropped := ownedFields(o.live, manager).has(fieldKeys([]string{"data", key}))
		return declared || hasKey(o.declared, key) || hasKey(o.live, key) && !dropped
	})
}

// lacking names the keys that an object doesn't have.
func lacking(keys []string, has func(key string) bool) verdict {
	if keys = slices.DeleteFunc(slices.Clone(keys), has); len(keys) == 0 {
		return verdict{}
	}
	return verdictOf(application.Missing, "has no key %s; add it, or correct the reference", strings.Join(keys, ", "))
}

// lookUpSecret checks a Secret and its keys by dry runs, so that no value leaves the API server.
func (p *pass) lookUpSecret(ctx context.Context, ref reference) (verdict, error) {
	switch err := p.tryKeys(ctx, ref, ref.keys...); {
	case err == nil:
		return verdict{}, nil
	case apierrors.IsNotFound(err):
		return absent, nil
	case apierrors.IsInvalid(err) && len(ref.keys) > 0:
		return p.findKeys(ctx, ref)
	case !isRefusal(err):
		return verdict{}, err
	}

	client := p.cluster.Resource(secrets).Namespace(ref.namespace)
	_, err := client.Create(ctx, newObject(kindSecret, ref.place), metav1.CreateOptions{DryRun: dryRunAll})
	switch {
	case !apierrors.IsAlreadyExists(err):
		return absent, err
	case len(ref.keys) > 0:
		return verdictOf(application.Note, "exists; its keys are unknown, because the deployer may not try a patch of it"), nil
	}
	return verdict{}, nil
}

// findKeys names the keys that a Secret lacks.
func (p *pass) findKeys(ctx context.Context, ref reference) (verdict, error) {
	failure := p.tryKeys(ctx, ref) // a webhook may call every patch invalid
	found := lacking(ref.keys, func(key string) bool {
		err := p.tryKeys(ctx, ref, key)
		if err != nil && !apierrors.IsInvalid(err) {
			failure = err
		}
		return err == nil
	})
	return found, failure
}

// tryKeys returns nil if a Secret has all keys. It makes a dry run of a patch that moves each key onto itself, which is invalid if the key
// is missing. The patch also has an outdated resource version, so the API server answers with a conflict, and never with the Secret.
// Reading only the metadata would not do: kubectl copies the values into an annotation.
func (p *pass) tryKeys(ctx context.Context, ref reference, keys ...string) error {
	operations := []map[string]string{{"op": "replace", "path": "/metadata/resourceVersion", "value": "1"}}
	for _, key := range keys {
		path := "/data/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(key)
		operations = append(operations, map[string]string{"op": "move", "from": path, "path": path})
	}
	patch, _ := json.Marshal(operations) // it has only strings

	client := p.cluster.Resource(secrets).Namespace(ref.namespace)
	if _, err := client.Patch(ctx, ref.name, types.JSONPatchType, patch, metav1.PatchOptions{DryRun: dryRunAll}); !apierrors.IsConflict(err) {
		return err
	}
	return nil
}

// lookUpPodClass checks a PriorityClass or a RuntimeClass, which the deployer may not read, by a dry run of a pod without an image.
// The API server looks the class up before it calls webhooks, and before it finds the pod invalid.
func (p *pass) lookUpPodClass(ctx context.Context, ref reference) (verdict, error) {
	name, refusal := "priorityClassName", "no PriorityClass with name "+ref.name
	if ref.kind == kindRuntimeClass {
		name, refusal = "runtimeClassName", `RuntimeClass "`+ref.name+`" not found`
	}
	pod := newObject("Pod", place{ref.namespace, "pentad-dry-run"})
	pod.Object["spec"] = map[string]any{name: ref.name, "containers": []any{map[string]any{"name": "none"}}}

	_, err := p.cluster.Resource(pods).Namespace(ref.namespace).Create(ctx, pod, metav1.CreateOptions{DryRun: dryRunAll})
	switch {
	case err == nil, apierrors.IsInvalid(err), strings.Contains(err.Error(), "admission webhook"):
		return verdict{}, nil
	case strings.Contains(err.Error(), refusal):
		return absent, nil
	}
	return verdict{}, err
}
