# An Envoy in each cluster that takes requests at a port of the node, and sends each to the cell of its user.
apiVersion: pentad.dev/v1alpha1
kind: Application
metadata: {name: gateway}
spec:
  placement:
    names:
{{- range .Clusters}}
    - {{.Name}}
{{- end}}
  resources:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: gateway, namespace: shop}
    spec:
      replicas: 1
      selector: {matchLabels: {app: gateway}}
      template:
        metadata: {labels: {app: gateway}, annotations: {kubectl.kubernetes.io/default-container: envoy}}
        spec:
          securityContext: {runAsUser: 65532} # Envoy must be able to read the key
          initContainers:
          - name: identity
            image: {{printf "%q" .Image}}
            imagePullPolicy: IfNotPresent
            args: [certs, pod, --out-dir=/identity, --keep]
            restartPolicy: Always
            startupProbe:
              exec: {command: [pentad, certs, show, /identity/tls.crt, /identity/tls.key, /identity/ca.crt]}
              periodSeconds: 3
              timeoutSeconds: 10
              failureThreshold: 100
            volumeMounts:
            - {name: identity, mountPath: /identity}
            - {name: token, mountPath: /var/run/secrets/pentad}
            - {name: ca, mountPath: /etc/pentad}
          containers:
          - name: envoy
            image: {{printf "%q" .EnvoyImage}}
            imagePullPolicy: IfNotPresent
            command: [envoy, -c, /config/gateway.json, --concurrency, "1", --disable-hot-restart, --log-level, warn]
            resources: {requests: {cpu: 50m}}
            readinessProbe: {httpGet: {port: 8080, path: /.pentad/ready}, periodSeconds: 2, timeoutSeconds: 5}
            volumeMounts: [{name: config, mountPath: /config}, {name: identity, mountPath: /identity}]
          volumes:
          - {name: token, projected: {sources: [{serviceAccountToken: {path: token}}]}}
          - {name: ca, configMap: {name: pentad-ca}}
          - {name: identity, emptyDir: {}}
          - {name: config, configMap: {name: gateway}}
  - apiVersion: v1
    kind: Service
    metadata: {name: gateway, namespace: shop}
    spec: {type: NodePort, selector: {app: gateway}, ports: [{name: http, port: 8080, nodePort: {{.GatewayPort}}}]}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: gateway, namespace: shop}}
  overrides:
{{- range .Clusters}}
  - in: {names: [{{.Name}}]}
    target: {kind: Deployment}
    patch:
    - {op: add, path: /spec/template/spec/initContainers/0/args/-, value: --cluster={{.Name}}}
    - {op: add, path: /spec/template/spec/volumes/0/projected/sources/0/serviceAccountToken/audience, value: pentad/{{.Name}}}
  - in: {names: [{{.Name}}]}
    target: {kind: ConfigMap}
    patch:
    - op: add
      path: /data
      value:
{{- range $name, $content := gatewayFiles .}}
        {{$name}}: {{printf "%q" $content}}
{{- end}}
{{- end}}
