//go:build linux && e2e

package clusters

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
)

// extraPods are a pod of the service orders in a lane, and another service. Each answers with its own name in place of a cluster's.
const extraPods = `
apiVersion: v1
kind: Pod
metadata: {name: blue, labels: {app: orders, pentad.dev/lane: blue}}
spec:
  containers:
  - {name: shop, image: %[1]q, args: [serve], env: [{name: CLUSTER, value: blue}], readinessProbe: {httpGet: {port: 8080, path: /}, periodSeconds: 1},
     ports: [{name: http, containerPort: 8080}, {name: grpc, containerPort: 9000}]}
---
apiVersion: v1
kind: Pod
metadata: {name: next, labels: {app: next}}
spec:
  containers:
  - {name: shop, image: %[1]q, args: [serve], env: [{name: CLUSTER, value: next}], readinessProbe: {httpGet: {port: 8080, path: /}, periodSeconds: 1}}
---
apiVersion: v1
kind: Service
metadata: {name: next}
spec:
  selector: {app: next}
  ports: [{name: http, port: 80, targetPort: 8080}, {name: grpc, port: 9000}]
`

// routesOf has routes for the service that only one cluster has, and the name of the other cluster's service.
const routesOf = `
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web}
spec:
  parentRefs: [{group: "", kind: Service, name: %[1]s, port: 80}]
  rules:
  - matches: [{path: {value: /next}}]
    backendRefs: [{name: next, port: 80}]
  - matches: [{path: {value: /same}}]
    backendRefs: [{name: %[1]s, port: 80}]
  - matches: [{path: {value: /far}}]
    backendRefs: [{group: multicluster.x-k8s.io, kind: ServiceImport, name: %[2]s, port: 80}]
  - matches: [{path: {value: /missing}}]
    backendRefs: [{name: missing, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: health}
spec:
  parentRefs: [{group: multicluster.x-k8s.io, kind: ServiceImport, name: %[1]s, sectionName: grpc}]
  rules:
  - matches: [{method: {service: grpc.health.v1.Health, method: Check}}]
    backendRefs: [{name: next, port: 9000}]
`

// lanesAndRoutes gives the service of one cluster a lane, and then routes of the Gateway API, whose CRDs it installs only now. The routes
// don't concern the callers in the other cluster.
func (s *story) lanesAndRoutes(here, there providers.Cluster) {
	s.Helper()
	overHTTP, overGRPC := "http://"+here.Name()+".default", "xds:///"+here.Name()+".default:"+grpcPort
	envoy, grpc := s.callerIn(here, envoyClient, "").address, s.callerIn(here, grpcClient, "").address
	s.must(here.Apply(s.within(), fmt.Sprintf(extraPods, shopImage)))
	s.installGatewayAPI(here)
	for from, target := range map[string]string{envoy: overHTTP + "/", grpc: overGRPC} {
		s.gets(from, target+"&lane=blue", "blue")
		s.always(from, target, here.Name())
		s.always(from, target+"&lane=green", here.Name())
	}

	routes := fmt.Sprintf(routesOf, here.Name(), there.Name())
	s.must(here.Apply(s.within(), routes))
	s.routeHas(here, "grpcroutes", "health", gatewayv1.RouteReasonResolvedRefs)
	s.routeHas(here, "httproutes", "web", gatewayv1.RouteReasonBackendNotFound)
	s.gets(grpc, overGRPC, "next")
	s.gets(envoy, overHTTP+"/next/7", "next")
	s.gets(envoy, overHTTP+"/same&lane=blue", "blue")
	s.always(envoy, overHTTP+"/same", here.Name())
	s.gets(envoy, overHTTP+"/far", there.Name())
	s.gets(envoy, overHTTP+"/missing", "502 Bad Gateway: 500")
	s.gets(envoy, overHTTP+"/nextdoor", "502 Bad Gateway: 404")
	s.always(s.callerIn(there, envoyClient, "").address, overHTTP+"/next/7", here.Name())
	s.always(s.callerIn(there, grpcClient, "").address, overGRPC, here.Name())

	s.must(here.Delete(s.within(), routes))
	s.gets(grpc, overGRPC, here.Name())
	s.gets(envoy, overHTTP+"/next/7", here.Name())
}

// gets waits until the answer to a call from a pod, or its error, begins with a text.
func (w *world) gets(pod, url, want string) {
	w.Helper()
	w.must(kube.Until(w.within(), func() error {
		got, err := call(w.Context(), pod, url)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) {
			return fmt.Errorf("%s: got %q, want %q", url, got, want)
		}
		return nil
	}))
}

// always checks that enough answers to calls from a pod all begin with a text. It repeats calls that fail.
func (w *world) always(pod, url, want string) {
	w.Helper()
	for range enough {
		var got string
		w.must(kube.Until(w.within(), func() (err error) { got, err = call(w.Context(), pod, url); return err }))
		if !strings.HasPrefix(got, want) {
			w.Fatalf("%s: got %q, want %q", url, got, want)
		}
	}
}

// installGatewayAPI applies the CRDs of routes from the module sigs.k8s.io/gateway-api.
func (w *world) installGatewayAPI(c providers.Cluster) {
	w.Helper()
	dir := w.module("sigs.k8s.io/gateway-api")
	for _, resource := range []string{"httproutes", "grpcroutes"} {
		crd, err := os.ReadFile(filepath.Join(dir, "config", "crd", "standard", gatewayv1.GroupName+"_"+resource+".yaml"))
		w.must(err)
		w.must(c.Apply(w.within(), string(crd)))
	}
}

// routeHas waits until the agent has accepted a route, and gives a reason in its condition ResolvedRefs.
func (w *world) routeHas(c providers.Cluster, resource, name string, resolved gatewayv1.RouteConditionReason) {
	w.Helper()
	routes := dynamic.NewForConfigOrDie(c.Config).Resource(schema.GroupVersion(gatewayv1.GroupVersion).WithResource(resource)).Namespace("default")
	w.must(kube.Until(w.within(), func() error {
		object, err := routes.Get(w.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		var status gatewayv1.RouteStatus
		fields, _ := object.Object["status"].(map[string]any)
		w.must(runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &status))
		for _, parent := range status.Parents {
			refs := meta.FindStatusCondition(parent.Conditions, string(gatewayv1.RouteConditionResolvedRefs))
			if meta.IsStatusConditionTrue(parent.Conditions, string(gatewayv1.RouteConditionAccepted)) && refs != nil && refs.Reason == string(resolved) {
				return nil
			}
		}
		return fmt.Errorf("%s %s has the status %+v, want it accepted with %s", resource, name, status, resolved)
	}))
}
