# An application in the Kubernetes clusters of all cells of the Unitization "users" (users.yaml).
# A pipeline usually writes `resources` with `pentad pack`, and a repository has the other fields.
apiVersion: pentad.dev/v1alpha1
kind: Application
metadata:
  name: orders
spec:
  placement:
    unitization: users
  perCell: true # a center has two units, and each gets its own pods
  division:
    standby: 20% # replicas is the total for the estate; a standby cell runs a fifth of its share in addition
  overrides:
  - in: {regions: [shanghai]}
    target: {kind: Deployment, name: orders}
    patch:
    - {op: add, path: /spec/template/spec/priorityClassName, value: core}
  rollout:
    steps: # the clusters that no step selects come last
    - in: {cells: [rz01.hz-a, rz02.hz-a]}
      traffic: [5, 25, 100]
      soak: 10m0s
    - in: {regions: [hangzhou]}
      approval: true
    checks:
    - maxErrorPercent: "1"
  resources:
  - apiVersion: v1
    kind: Secret # without values: it must exist in each cluster
    metadata: {name: orders-database, namespace: shop}
  - apiVersion: v1
    kind: Service
    metadata: {name: orders, namespace: shop}
    spec:
      selector: {app: orders}
      ports: [{name: grpc, port: 8080}]
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: orders, namespace: shop}
    spec:
      replicas: 40
      selector:
        matchLabels: {app: orders}
      template:
        metadata:
          labels: {app: orders}
        spec:
          containers:
          - name: orders
            image: registry.example/orders:1.8.2
            envFrom: [{secretRef: {name: orders-database}}]
