# An HTTP service and a CronJob that know only PostgreSQL. The annotation pentad.dev/inject gives each cell its own copy, with a sidecar
# that guards the requests and leads to the primary. After a change, run kubectl apply --server-side -f with this file.
apiVersion: pentad.dev/v1alpha1
kind: Application
metadata: {name: orders}
spec:
  placement: {unitization: users}
  resources:
  - {apiVersion: v1, kind: ServiceAccount, metadata: {name: orders, namespace: shop}}
  - apiVersion: v1
    kind: Service
    metadata: {name: orders, namespace: shop}
    spec: {selector: {app: orders}, ports: [{name: http, port: 80, targetPort: 8080, appProtocol: http}]}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: orders, namespace: shop, annotations: {pentad.dev/inject: "true"}}
    spec:
      replicas: 1
      selector: {matchLabels: {app: orders}}
      template:
        metadata: {labels: {app: orders}}
        spec:
          serviceAccountName: orders
          containers:
          - name: orders
            image: {{printf "%q" .Image}}
            imagePullPolicy: IfNotPresent
            command: [pentad, sample, orders]
            args: ["--database=postgres://shop@$(PENTAD_STORE)/shop", --place=$(PENTAD_CELL), --label=blue]
            env: [{name: PGPASSWORD, valueFrom: {secretKeyRef: {name: orders, key: password}}}]
            ports: [{containerPort: 8080}]
            resources: {requests: {cpu: 20m}}
            readinessProbe: {httpGet: {port: 8080, path: /healthz}, periodSeconds: 2, timeoutSeconds: 5}
  - apiVersion: batch/v1
    kind: CronJob
    metadata: {name: invoices, namespace: shop, annotations: {pentad.dev/inject: "true"}}
    spec:
      schedule: "* * * * *"
      successfulJobsHistoryLimit: 1
      jobTemplate:
        spec:
          backoffLimit: 0
          template:
            spec:
              serviceAccountName: orders
              restartPolicy: Never
              containers:
              - name: invoices
                image: {{printf "%q" .Image}}
                imagePullPolicy: IfNotPresent
                command: [pentad, sample, invoices]
                args: ["--database=postgres://shop@$(PENTAD_STORE)/shop", --place=$(PENTAD_CELL), --for=30s]
                env: [{name: PGPASSWORD, valueFrom: {secretKeyRef: {name: orders, key: password}}}]
