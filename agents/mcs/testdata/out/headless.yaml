import:
  metadata:
    annotations:
      contact: shop@example.com
      multicluster.kubernetes.io/derived-service: import-orders-f8835a41
      pentad.dev/exported-annotations: contact
      pentad.dev/exported-labels: team
      pentad.dev/managed-by: agent.pentad.dev
    labels:
      team: shop
    name: orders
    namespace: shop
    ownerReferences:
    - apiVersion: v1
      kind: Namespace
      name: pentad-system
      uid: home
    uid: uid-1
  spec:
    internalTrafficPolicy: Local
    ports:
    - appProtocol: postgres
      port: 5432
      protocol: TCP
    sessionAffinity: ClientIP
    sessionAffinityConfig:
      clientIP:
        timeoutSeconds: 10
    trafficDistribution: PreferClose
    type: Headless
  status:
    clusters:
    - cluster: b1-k8s
    conditions:
    - lastTransitionTime: null
      message: the service has an address in this cluster
      reason: Ready
      status: "True"
      type: Ready
    endpointSliceObjects: Present
services:
- metadata:
    annotations:
      pentad.dev/managed-by: agent.pentad.dev
    labels:
      multicluster.kubernetes.io/service-name: orders
    name: import-orders-f8835a41
    namespace: shop
    ownerReferences:
    - apiVersion: multicluster.x-k8s.io/v1beta1
      kind: ServiceImport
      name: orders
      uid: uid-1
    uid: uid-2
  spec:
    clusterIP: None
    internalTrafficPolicy: Cluster
    ipFamilyPolicy: PreferDualStack
    ports:
    - appProtocol: postgres
      port: 5432
      protocol: TCP
      targetPort: 5432
    sessionAffinity: None
    trafficDistribution: PreferClose
    type: ClusterIP
  status:
    loadBalancer: {}
slices:
- addressType: IPv6
  endpoints:
  - addresses:
    - fd00:1::1
    conditions:
      ready: true
      serving: true
      terminating: false
    hostname: orders-0
  metadata:
    labels:
      endpointslice.kubernetes.io/managed-by: agent.pentad.dev
      kubernetes.io/service-name: import-orders-f8835a41
      multicluster.kubernetes.io/service-name: orders
      multicluster.kubernetes.io/source-cluster: b1-k8s
    name: import-orders-f8835a41-b1-k8s-50ad1900
    namespace: shop
    ownerReferences:
    - apiVersion: multicluster.x-k8s.io/v1beta1
      kind: ServiceImport
      name: orders
      uid: uid-1
    uid: uid-3
  ports:
  - appProtocol: postgres
    name: ""
    port: 5432
    protocol: TCP
- addressType: IPv4
  endpoints:
  - addresses:
    - 10.1.0.1
    conditions:
      ready: true
      serving: true
      terminating: false
    hostname: orders-0
  - addresses:
    - 10.1.0.2
    conditions:
      ready: true
      serving: true
      terminating: false
    hostname: orders-1
  metadata:
    labels:
      endpointslice.kubernetes.io/managed-by: agent.pentad.dev
      kubernetes.io/service-name: import-orders-f8835a41
      multicluster.kubernetes.io/service-name: orders
      multicluster.kubernetes.io/source-cluster: b1-k8s
    name: import-orders-f8835a41-b1-k8s-587223f2
    namespace: shop
    ownerReferences:
    - apiVersion: multicluster.x-k8s.io/v1beta1
      kind: ServiceImport
      name: orders
      uid: uid-1
    uid: uid-4
  ports:
  - appProtocol: postgres
    name: ""
    port: 5432
    protocol: TCP
steps:
- create v1beta1.ServiceImport orders
- create v1.Service import-orders-f8835a41
- create v1.EndpointSlice import-orders-f8835a41-b1-k8s-50ad1900
- create v1.EndpointSlice import-orders-f8835a41-b1-k8s-587223f2
- patch status v1beta1.ServiceImport orders
