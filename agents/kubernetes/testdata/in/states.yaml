# Readiness, draining, and endpoints that are gone; zones, nodes, ports that the Service doesn't have.
apiVersion: v1
kind: Service
metadata: {name: orders, namespace: shop, creationTimestamp: "2025-01-01T00:00:00Z"}
spec:
  clusterIP: 10.96.0.10
  ipFamilies: [IPv4]
  internalTrafficPolicy: Local
  trafficDistribution: PreferSameZone
  sessionAffinity: ClientIP
  sessionAffinityConfig: {clientIP: {timeoutSeconds: 10}}
  ports:
  - {name: grpc, port: 9000, targetPort: 9090, appProtocol: grpc}
  - {name: web, port: 80, targetPort: web, appProtocol: kubernetes.io/h2c}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: orders, namespace: shop, creationTimestamp: "2025-02-01T00:00:00Z"}
spec: {exportedLabels: {team: checkout}, exportedAnnotations: {example.com/Contact: shop@example.com}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: orders-a, namespace: shop, labels: {kubernetes.io/service-name: orders}}
addressType: IPv4
ports: [{name: web, port: 8080}, {name: grpc, port: 9090}, {name: metrics, port: 9100}]
endpoints:
- {addresses: [10.1.0.1], conditions: {ready: true, serving: true, terminating: false}, nodeName: node-1, zone: hz-a-1}
- {addresses: [10.1.0.2], nodeName: node-2, zone: "not a label"}
- {addresses: [10.1.0.3], conditions: {ready: false, serving: true, terminating: true}}
- {addresses: [10.1.0.4], conditions: {ready: false, serving: false, terminating: true}}
- {addresses: [10.1.0.5], conditions: {ready: false, serving: false, terminating: false}}
- {addresses: [10.1.0.1], conditions: {ready: true}}
---
# All of its endpoints are gone.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: orders-b, namespace: shop, labels: {kubernetes.io/service-name: orders}}
addressType: IPv4
ports: [{name: web, port: 8080}]
endpoints: [{addresses: [10.1.0.6], conditions: {ready: false, serving: false, terminating: true}}]
---
# An endpoint may be in two slices while Kubernetes moves it: the estate unites them by address.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: orders-c, namespace: shop, labels: {kubernetes.io/service-name: orders}}
addressType: IPv4
ports: [{name: web, port: 8080}]
endpoints: [{addresses: [10.1.0.1], conditions: {ready: true}}]
