package main

import (
	"context"
	"errors"
	"time"

	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/scale"
	"k8s.io/kubernetes/pkg/controller/podautoscaler"
	"k8s.io/kubernetes/pkg/controller/podautoscaler/metrics"
	resourcemetrics "k8s.io/metrics/pkg/client/clientset/versioned/typed/metrics/v1beta1"
	"k8s.io/metrics/pkg/client/custom_metrics"
	"k8s.io/metrics/pkg/client/external_metrics"
)

// Defaults of kube-controller-manager.
const (
	stabilization, tolerance = 5 * time.Minute, 0.1
	cpuStart, readinessDelay = 5 * time.Minute, 30 * time.Second
)

// autoscaler returns a function that runs the controller of HorizontalPodAutoscalers. It reads their metrics once in each period.
func autoscaler(
	ctx context.Context, config *rest.Config, client kubernetes.Interface, shared informers.SharedInformerFactory, period time.Duration,
) (func(context.Context), error) {
	mapper := restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(client.Discovery()))
	kinds := scale.NewDiscoveryScaleKindResolver(client.Discovery())
	scales, scalesErr := scale.NewForConfig(rest.CopyConfig(config), mapper, dynamic.LegacyAPIPathResolverFunc, kinds)
	resources, resourcesErr := resourcemetrics.NewForConfig(config)
	external, externalErr := external_metrics.NewForConfig(config)
	if err := errors.Join(scalesErr, resourcesErr, externalErr); err != nil {
		return nil, err
	}
	custom := custom_metrics.NewForConfig(config, mapper, custom_metrics.NewAvailableAPIsGetter(client.Discovery()))
	controller := podautoscaler.NewHorizontalController(
		ctx, client.CoreV1(), scales, client.AutoscalingV2(), mapper, metrics.NewRESTMetricsClient(resources, custom, external),
		shared.Autoscaling().V2().HorizontalPodAutoscalers(), shared.Core().V1().Pods(), period, stabilization, tolerance, cpuStart, readinessDelay)
	return func(ctx context.Context) { controller.Run(ctx, workers) }, nil
}
