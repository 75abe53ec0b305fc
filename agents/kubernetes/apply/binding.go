package apply

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/federation/application"
)

// eventWithin is how long the agent waits for the first event about a claim. Kubernetes looks at unbound claims every 15 s.
const eventWithin = time.Minute

var (
	claims         = corev1.SchemeGroupVersion.WithResource("persistentvolumeclaims")
	volumes        = corev1.SchemeGroupVersion.WithResource("persistentvolumes")
	coreEvents     = corev1.SchemeGroupVersion.WithResource("events")
	storageClasses = storagev1.SchemeGroupVersion.WithResource("storageclasses")
)

func isPending(claim *unstructured.Unstructured) bool {
	return text(claim, "status", "phase") == string(corev1.ClaimPending) && claim.GetDeletionTimestamp() == nil
}

func classOf(claim *unstructured.Unstructured) string { return text(claim, "spec", "storageClassName") }

// judgeClaim returns nil for a pending claim of the release that only waits for its first pod.
// If a workload should have such a pod, that workload isn't ready.
func (p *pass) judgeClaim(o *object) error {
	found := p.remember(o.id+"@"+o.live.GetResourceVersion(), func(ctx context.Context) (verdict, error) { return p.binding(ctx, o.live) })
	if found.kind == application.Missing {
		return waiting("the claim %s", found.message)
	}

	if found.kind != "" {
		found.message = "the claim is not Bound, and it is unknown whether it only waits for its first pod: " + found.message
	}
	if found.unanswered {
		return waiting("%s", found.message)
	}
	o.verdict = found
	return nil
}

// lookUpClaim checks a claim outside the release.
func (p *pass) lookUpClaim(ctx context.Context, ref reference) (verdict, error) {
	client := p.cluster.Resource(claims).Namespace(ref.namespace)
	claim, err := client.Get(p.cluster.asDeployer(ctx, ref.namespace), ref.name, metav1.GetOptions{})
	switch {
	case err != nil:
		return absent, ignoreNotFound(err)
	case claim.GetDeletionTimestamp() != nil:
		return verdictOf(application.Missing, "is being deleted, so no new pod can use it"), nil
	case text(claim, "status", "phase") == string(corev1.ClaimLost):
		return verdictOf(application.Missing, "has lost its volume"), nil
	case isPending(claim):
		return p.binding(ctx, claim)
	}
	return verdict{}, nil
}

// binding returns the zero verdict if a pending claim waits for its first pod, and for nothing else.
// The evidence is its StorageClass, or else its last event, which the role edit may read.
func (p *pass) binding(ctx context.Context, claim *unstructured.Unstructured) (verdict, error) {
	unbound := func(why string) verdict {
		return verdict{kind: application.Missing, message: "is not Bound: " + why, doubtful: true}
	}
	untouched := classOf(claim) != "" && text(claim, "spec", "volumeName") == "" &&
		annotation(claim, "volume.kubernetes.io/selected-node") == "" && annotation(claim, "volume.kubernetes.io/storage-provisioner") == ""

	if untouched {
		switch class, err := p.storageClass(ctx, classOf(claim)); {
		case apierrors.IsNotFound(err):
			return unbound("the StorageClass " + classOf(claim) + " doesn't exist, and no volume fits"), nil
		case text(class, "volumeBindingMode") != string(storagev1.VolumeBindingWaitForFirstConsumer):
		case text(class, "provisioner") == "kubernetes.io/no-provisioner" && p.lacksVolumes(ctx, classOf(claim)):
			return unbound("the StorageClass " + classOf(claim) + " has no provisioner, and no volume is available"), nil
		default:
			return verdict{}, nil
		}
	}

	event, err := p.lastEvent(ctx, claim)
	switch {
	case untouched && text(event, "reason") == "WaitForFirstConsumer":
		return verdict{}, nil
	case event != nil:
		return unbound(text(event, "reason") + ": " + text(event, "message")), nil
	case !untouched, err == nil && time.Since(claim.GetCreationTimestamp().Time) < eventWithin:
		return unbound("it waits for a volume"), nil
	case err != nil && !isRefusal(err):
		return verdict{}, err
	}
	return p.unreadableClass(), nil
}

// lastEvent returns the newest event about an object, or nil.
func (p *pass) lastEvent(ctx context.Context, about *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	options := metav1.ListOptions{FieldSelector: "involvedObject.uid=" + string(about.GetUID())}
	list, err := p.cluster.Resource(coreEvents).Namespace(about.GetNamespace()).List(p.cluster.asDeployer(ctx, about.GetNamespace()), options)
	if err != nil || len(list.Items) == 0 {
		return nil, err
	}

	last := slices.MaxFunc(list.Items, func(a, b unstructured.Unstructured) int {
		return cmp.Compare(text(&a, "lastTimestamp"), text(&b, "lastTimestamp")) // both are RFC 3339 in UTC
	})
	return &last, nil
}

func (p *pass) storageClass(ctx context.Context, name string) (*unstructured.Unstructured, error) {
	return p.cluster.Resource(storageClasses).Get(p.cluster.asDeployer(ctx, ""), name, metav1.GetOptions{})
}

// lacksVolumes reports whether a class is known to have no available volume.
func (p *pass) lacksVolumes(ctx context.Context, class string) bool {
	list, err := p.cluster.Resource(volumes).List(p.cluster.asDeployer(ctx, ""), metav1.ListOptions{ResourceVersion: "0"})
	return err == nil && !hasInPhase(list, class, string(corev1.VolumeAvailable))
}

// hasInPhase reports whether a list of volumes or claims has one of a class in a phase.
func hasInPhase(list *unstructured.UnstructuredList, class, phase string) bool {
	return slices.ContainsFunc(list.Items, func(u unstructured.Unstructured) bool {
		return classOf(&u) == class && text(&u, "status", "phase") == phase
	})
}

// lookUpStorageClass checks the class of claims that don't exist yet. If the deployer may not read classes,
// a bound claim in the namespace is evidence too, and a dry run of a claim shows the default class.
func (p *pass) lookUpStorageClass(ctx context.Context, ref reference) (verdict, error) {
	deployer, client := p.cluster.asDeployer(ctx, ref.namespace), p.cluster.Resource(claims).Namespace(ref.namespace)
	if ref.name != "" {
		_, err := p.storageClass(ctx, ref.name)
		if !isRefusal(err) {
			return verdict{}, err
		}
		if list, err := client.List(deployer, metav1.ListOptions{}); err == nil && hasInPhase(list, ref.name, string(corev1.ClaimBound)) {
			return verdict{}, nil
		}
		if apierrors.IsNotFound(err) {
			return verdict{kind: application.Missing, message: absent.message, doubtful: true}, nil // volumes may have a class without an object
		}
	}

	claim := newObject(kindClaim, place{ref.namespace, "pentad-dry-run"})
	set(claim, []any{string(corev1.ReadWriteOnce)}, "spec", "accessModes")
	set(claim, "1Gi", "spec", "resources", "requests", "storage")
	claim, err := client.Create(deployer, claim, metav1.CreateOptions{DryRun: dryRunAll})

	switch preset := classOf(claim); {
	case err != nil && !isRefusal(err):
		return verdict{}, err
	case preset != "" && cmp.Or(ref.name, preset) == preset:
		return verdict{}, nil
	case ref.name != "":
		return p.unreadableClass(), nil
	case err != nil:
		return verdict{}, err
	}
	return verdictOf(application.Note, "doesn't exist; it is unknown whether there are volumes without a class"), nil
}

func (p *pass) unreadableClass() verdict {
	const role = join.Deployer + "-reads-storageclasses"
	return verdictOf(application.Unchecked, "the deployer may not read StorageClasses; the cluster's administrator can allow it: "+
		"kubectl create clusterrole %[1]s --verb=get --resource=storageclasses && "+
		"kubectl create clusterrolebinding %[1]s --clusterrole=%[1]s --serviceaccount=%[2]s:%[3]s", role, p.config.Namespace, join.Deployer)
}
