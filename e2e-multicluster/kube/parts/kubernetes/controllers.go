package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/controller-manager/pkg/informerfactory"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/controller/certificates/rootcacertpublisher"
	"k8s.io/kubernetes/pkg/controller/clusterroleaggregation"
	"k8s.io/kubernetes/pkg/controller/daemon"
	"k8s.io/kubernetes/pkg/controller/deployment"
	"k8s.io/kubernetes/pkg/controller/endpointslice"
	"k8s.io/kubernetes/pkg/controller/garbagecollector"
	"k8s.io/kubernetes/pkg/controller/job"
	"k8s.io/kubernetes/pkg/controller/namespace"
	"k8s.io/kubernetes/pkg/controller/replicaset"
	"k8s.io/kubernetes/pkg/controller/serviceaccount"
	"k8s.io/kubernetes/pkg/controller/statefulset"
)

const (
	workers = 5
	// resync is how often controllers look at everything again, and learn of new kinds of objects.
	resync = 30 * time.Second
	// sliceSize is how many endpoints a slice has at most, as by default in Kubernetes.
	sliceSize = 100
)

// runControllers runs those controllers of kube-controller-manager that tests need, started as it starts them. The whole program would
// need twice as many packages: the others drive volumes, nodes and clouds.
func runControllers(args []string) error {
	flags := flag.NewFlagSet("controllers", flag.ExitOnError)
	kubeconfig := flags.String("kubeconfig", "", "the file with an administrator's access")
	authority := flags.String("root-ca-file", "", "the authority of the API server, which every namespace gets in the ConfigMap kube-root-ca.crt")
	period := flags.Duration("horizontal-pod-autoscaler-sync-period", 15*time.Second, "how often autoscalers read their metrics")
	for _, name := range []string{"controllers", "leader-elect", "secure-port", "kube-api-qps", "kube-api-burst"} {
		flags.String(name, "", "ignored: only the whole kube-controller-manager needs it")
	}
	if err := flags.Parse(args); err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", *kubeconfig)
	if err != nil {
		return err
	}
	config.QPS, config.Burst = 500, 1000
	root, err := os.ReadFile(*authority)
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	ctx := context.Background()
	shared := informers.NewSharedInformerFactory(client, 12*time.Hour)
	running, err := controllers(ctx, client, shared, root)
	if err != nil {
		return err
	}
	collect, err := collector(ctx, config, client, shared)
	if err != nil {
		return err
	}
	autoscale, err := autoscaler(ctx, config, client, shared, *period)
	if err != nil {
		return err
	}
	for _, run := range append(running, collect, autoscale) {
		go run(ctx)
	}
	shared.Start(ctx.Done())
	select {}
}

// controllers returns what runs each controller.
func controllers(ctx context.Context, client kubernetes.Interface, shared informers.SharedInformerFactory, root []byte) ([]func(context.Context), error) {
	core, apps := shared.Core().V1(), shared.Apps().V1()
	accounts, accountsErr := serviceaccount.NewServiceAccountsController(
		klog.FromContext(ctx), core.ServiceAccounts(), core.Namespaces(), client, serviceaccount.DefaultServiceAccountsControllerOptions())
	authorities, authoritiesErr := rootcacertpublisher.NewPublisher(core.ConfigMaps(), core.Namespaces(), client, root)
	slices := endpointslice.NewController(ctx, core.Pods(), core.Services(), core.Nodes(), shared.Discovery().V1().EndpointSlices(), sliceSize, client, 0)
	deployments, deploymentsErr := deployment.NewDeploymentController(ctx, apps.Deployments(), apps.ReplicaSets(), core.Pods(), client)
	replicas := replicaset.NewReplicaSetController(ctx, apps.ReplicaSets(), core.Pods(), client, replicaset.BurstReplicas)
	stateful := statefulset.NewStatefulSetController(
		ctx, core.Pods(), apps.StatefulSets(), core.PersistentVolumeClaims(), apps.ControllerRevisions(), client)
	daemons, daemonsErr := daemon.NewDaemonSetsController(
		ctx, apps.DaemonSets(), apps.ControllerRevisions(), core.Pods(), core.Nodes(), client, flowcontrol.NewBackOff(time.Second, 15*time.Minute))
	jobs, jobsErr := job.NewController(ctx, client, core.Pods(), shared.Batch().V1().Jobs(), nil, nil)
	roles := clusterroleaggregation.NewClusterRoleAggregation(shared.Rbac().V1().ClusterRoles(), client.RbacV1())
	if err := errors.Join(accountsErr, authoritiesErr, deploymentsErr, daemonsErr, jobsErr); err != nil {
		return nil, err
	}
	many := func(run func(context.Context, int)) func(context.Context) {
		return func(ctx context.Context) { run(ctx, workers) }
	}
	return []func(context.Context){
		many(accounts.Run), many(authorities.Run), many(slices.Run), many(deployments.Run), many(replicas.Run), many(stateful.Run),
		many(daemons.Run), many(jobs.Run), many(roles.Run),
	}, nil
}

// collector returns what deletes the content of deleted namespaces, and objects whose owner is gone.
func collector(
	ctx context.Context, config *rest.Config, client kubernetes.Interface, shared informers.SharedInformerFactory,
) (func(context.Context), error) {
	objects, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	mapper := restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(client.Discovery()))
	metadatas, started := metadatainformer.NewSharedInformerFactory(objects, 12*time.Hour), make(chan struct{})
	ignored := map[schema.GroupResource]struct{}{{Resource: "events"}: {}, {Group: "events.k8s.io", Resource: "events"}: {}}
	graph := garbagecollector.NewDependencyGraphBuilder(
		ctx, objects, mapper, ignored, informerfactory.NewInformerFactory(shared, metadatas), started)
	garbage, err := garbagecollector.NewComposedGarbageCollector(ctx, client, objects, mapper, graph)
	if err != nil {
		return nil, fmt.Errorf("garbage collector: %w", err)
	}
	namespaces := namespace.NewNamespaceController(
		ctx, client, objects, client.Discovery().ServerPreferredNamespacedResources, shared.Core().V1().Namespaces(), 5*time.Minute, corev1.FinalizerKubernetes)
	return func(ctx context.Context) {
		go namespaces.Run(ctx, workers)
		go garbage.Sync(ctx, client.Discovery(), resync)
		metadatas.Start(ctx.Done())
		close(started)
		garbage.Run(ctx, workers, resync)
	}, nil
}
