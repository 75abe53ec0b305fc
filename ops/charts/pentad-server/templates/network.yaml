{{- $self := include "pentad-server.self" . | fromJson }}
{{- $type := required "service.type: must say how other clusters reach this server: LoadBalancer, NodePort or ClusterIP" .Values.service.type -}}
{{ include "pentad-server.object" (list . "v1" "Service" "pentad-server") }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- omit .Values.service "annotations" | toYaml | nindent 2 }}
  selector: {{ include "pentad-server.selects" . }}
  # A server becomes ready only after the others have reached it.
  publishNotReadyAddresses: true
  ports:
  {{- range $name, $address := pick $self "raft" "grpc" "api" "join" "console" }}
  {{- $port := splitList ":" $address | last }}
  - {name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}{{ if eq $type "NodePort" }}, nodePort: {{ $port }}{{ end }}}
  {{- end }}
---
{{ include "pentad-server.object" (list . "networking.k8s.io/v1" "NetworkPolicy" "pentad-server") }}
spec:
  podSelector: {matchLabels: {{ include "pentad-server.selects" . }}}
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 7400}, {port: 7401}, {port: 7402}, {port: 7404}{{ if $self.console }}, {port: 7405}{{ end }}]
  # The admin port has no authentication.
  - ports: [{port: 7403}]
    from:
    - namespaceSelector: {matchLabels: {pentad.dev/monitoring: "true"}}
    {{- with .Values.monitoring.namespace }}
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ quote . }}}}
    {{- end }}
