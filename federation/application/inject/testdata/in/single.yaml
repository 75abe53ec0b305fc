# A server that runs in one pod of its unit, with probes of each kind.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: git
  annotations: {pentad.dev/inject: "true", pentad.dev/run: single, pentad.dev/container: git}
spec:
  replicas: 2
  selector: {matchLabels: {app: git}}
  template:
    metadata: {labels: {app: git}}
    spec:
      terminationGracePeriodSeconds: 8
      containers:
      - {name: logs, image: "logs:1"}
      - name: git
        image: git:1
        command: [git]
        args: [web]
        ports: [{name: web, containerPort: 3000}]
        startupProbe: {tcpSocket: {port: web}, failureThreshold: 30}
        readinessProbe: {httpGet: {path: /healthz, port: web}, periodSeconds: 5}
        livenessProbe: {exec: {command: [sh, -c, "test -e $(HOME)/alive"]}}
        resources: {limits: {memory: 1Gi}}
---
apiVersion: v1
kind: Service
metadata: {name: git}
spec:
  selector: {app: git}
  ports: [{port: 80, targetPort: 3000}]
