# A port without a name, two Services, a NetworkPolicy, a hook of the application, and an Envoy.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: carts}
spec:
  selector: {matchLabels: {app: carts}}
  template:
    metadata:
      labels: {app: carts}
      annotations:
        pentad.dev/inject: "true"
        pentad.dev/port: "7070"
        pentad.dev/store-port: "5432"
        pentad.dev/envoy: access
        pentad.dev/sidecar-resources: '{"limits": {"cpu": "1", "memory": "128Mi"}}'
    spec:
      terminationGracePeriodSeconds: 5
      containers:
      - name: carts
        image: carts:1
        ports: [{containerPort: 7070}, {name: metrics, containerPort: 9090}]
        readinessProbe: {grpc: {port: 7070}}
        lifecycle: {preStop: {sleep: {seconds: 4}}}
        securityContext: {runAsUser: 1000, runAsNonRoot: true}
---
apiVersion: v1
kind: Service
metadata: {name: carts-headless}
spec:
  clusterIP: None
  selector: {app: carts}
  ports: [{port: 7070}]
---
apiVersion: v1
kind: Service
metadata: {name: carts}
spec:
  selector: {app: carts}
  ports: [{name: grpc, port: 80, targetPort: 7070, appProtocol: grpc}, {name: metrics, port: 9090}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: carts}
spec:
  podSelector: {matchLabels: {app: carts}}
  ingress:
  - ports: [{port: 7070}]
  - ports: [{port: 9090}]
