{{/* A pod template. Arguments: root, "agent" or "relay", and the content whose change replaces the pods. */}}
{{- define "pentad-member.pod" -}}
{{- $root := first . }}{{ $values := $root.Values }}{{ $role := index . 1 }}
{{- $own := get $values $role }}{{ $name := print "pentad-" $role }}{{ $agent := eq $role "agent" }}
{{- $selects := include "pentad-member.selects" $name | fromYaml }}
{{- $labels := dict "app.kubernetes.io/managed-by" "pentad" "pentad.dev/cluster" $values.cluster }}
{{- $annotations := dict "pentad.dev/content" (last . | toJson | sha256sum | trunc 16) -}}
metadata:
  labels: {{ merge $labels $selects ($own.podLabels | default dict) | toJson }}
  annotations: {{ merge $annotations ($own.podAnnotations | default dict) | toJson }}
spec:
  serviceAccountName: {{ $name }}
  automountServiceAccountToken: {{ $agent }}
  securityContext: {runAsNonRoot: true, {{ if not $values.openShift }}runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, {{ end }}seccompProfile: {type: RuntimeDefault}}
  {{- range $field, $value := merge (pick $own "nodeSelector" "tolerations" "affinity" "priorityClassName") (pick $values "imagePullSecrets") }}
  {{- if $value }}
  {{ $field }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  topologySpreadConstraints:
  {{- range $own.topologySpreadConstraints }}
  - {{ set (deepCopy .) "labelSelector" (.labelSelector | default (dict "matchLabels" $selects)) | toJson }}
  {{- end }}
  containers:
  - name: pentad
    {{- with $values.image }}
    image: "{{ .repository }}{{ if or .tag (not .digest) }}:{{ .tag | default $root.Chart.AppVersion }}{{ end }}{{ with .digest }}@{{ . }}{{ end }}"
    imagePullPolicy: {{ .pullPolicy }}
    {{- end }}
    command: [pentad]
    {{- if $agent }}
    args: [agent, --config, /etc/pentad/agent.yaml]
    env:
    - {name: HTTP2_READ_IDLE_TIMEOUT_SECONDS, value: "5"}
    - {name: HTTP2_PING_TIMEOUT_SECONDS, value: "5"}
    - {name: POD_IP, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: status.podIP}}}
    ports:
    - {name: admin, containerPort: 7500}
    - {name: pods, containerPort: 7501}
    {{- if $values.externalMetrics }}
    - {name: metrics-api, containerPort: 7502}
    {{- end }}
    {{- else }}
    args: [relay, --config, /etc/pentad/$(POD).yaml]
    env: [{name: POD, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}}]
    ports: [{name: grpc, containerPort: 7601}, {name: admin, containerPort: 7602}]
    {{- end }}
    {{- with int $own.shutdownDelaySeconds }}
    lifecycle: {preStop: {sleep: {seconds: {{ . }}}}}
    {{- end }}
    resources: {{ $own.resources | default dict | toJson }}
    securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
    startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 1800}
    livenessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
    readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3}
    volumeMounts:
    - {name: config, mountPath: /etc/pentad, readOnly: true}
    - {name: join, mountPath: /etc/pentad/join, readOnly: true}
    - {name: data, mountPath: /var/lib/pentad}
    {{- if $values.ca }}
    - {name: account, mountPath: /etc/pentad/account, readOnly: true}
    {{- end }}
    {{- if $agent }}
    - {name: prometheus, mountPath: /etc/pentad/prometheus, readOnly: true}
    - {name: recovery, mountPath: /etc/pentad/recovery, readOnly: true}
    - {name: registries, mountPath: /etc/pentad/registries, readOnly: true}
    {{- end }}
  {{- range $own.extraContainers }}
  - {{ toJson . }}
  {{- end }}
  volumes:
  - {name: config, configMap: {name: {{ $name }}}}
  - {name: join, secret: {secretName: {{ $name }}-join, optional: true}}
  {{- if $values.ca }}
  - name: account
    projected:
      sources: [{serviceAccountToken: {audience: "spiffe://{{ $values.domain }}/cluster/{{ $values.cluster }}", expirationSeconds: 600, path: token}}]
  {{- end }}
  {{- if $agent }}
  - {name: data, emptyDir: {}}
  - {name: prometheus, secret: {secretName: pentad-prometheus, optional: true}}
  - {name: recovery, secret: {secretName: pentad-recovery, optional: true}}
  - {name: registries, secret: {secretName: pentad-registries, optional: true}}
  {{- end }}
  {{- range $own.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
