{{- $console := (include "pentad-server.self" . | fromJson).console }}
{{- $config := include "pentad-server.config" . }}{{ $own := .Values.server }}{{ $selects := include "pentad-server.selects" . -}}
{{ include "pentad-server.object" (list . "v1" "ConfigMap" "pentad-server") }}
data:
  server.yaml: | {{- nindent 4 $config }}
---
{{ include "pentad-server.object" (list . "policy/v1" "PodDisruptionBudget" "pentad-server") }}
spec:
  selector: {matchLabels: {{ $selects }}}
  maxUnavailable: {{ .Values.disruptionBudget.maxUnavailable }}
  # A server that isn't ready may be waiting for a quorum, which needs its vote.
  unhealthyPodEvictionPolicy: {{ if .Values.disruptionBudget.maxUnavailable }}AlwaysAllow{{ else }}IfHealthyBudget{{ end }}
---
{{ include "pentad-server.object" (list . "apps/v1" "StatefulSet" "pentad-server") }}
spec:
  replicas: 1
  serviceName: pentad-server
  selector: {matchLabels: {{ $selects }}}
  # With OrderedReady, a pod that isn't ready would keep corrected values from taking effect.
  podManagementPolicy: Parallel
  # The claim is not part of the release, so an uninstall keeps it.
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    # A server on a restored volume has forgotten its later votes. The pod's annotation covers backups of files.
    metadata: {name: data, labels: {velero.io/exclude-from-backup: "true"}}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ $own.storage.size }}}}
      {{- with $own.storage.className }}
      storageClassName: {{ quote . }}
      {{- end }}
  template:
    metadata:
      labels: {{ merge (fromYaml $selects) ($own.podLabels | default dict) | toJson }}
      annotations: {{ merge (dict "pentad.dev/content" (sha256sum $config | trunc 16) "backup.velero.io/backup-volumes-excludes" "data") ($own.podAnnotations | default dict) | toJson }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, {{ if not .Values.openShift }}runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, {{ end }}seccompProfile: {type: RuntimeDefault}}
      {{- range $field, $value := merge (pick $own "nodeSelector" "tolerations" "affinity" "priorityClassName") (pick .Values "imagePullSecrets") }}
      {{- if $value }}
      {{ $field }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      containers:
      - name: pentad
        {{- with .Values.image }}
        image: "{{ .repository }}{{ if or .tag (not .digest) }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}{{ with .digest }}@{{ . }}{{ end }}"
        imagePullPolicy: {{ .pullPolicy }}
        {{- end }}
        command: [pentad]
        args: [server, --config, server.yaml{{ if .Values.maintenance }}, --maintenance{{ end }}]
        workingDir: /etc/pentad/server
        terminationMessagePolicy: FallbackToLogsOnError
        ports:
        - {name: raft, containerPort: 7400}
        - {name: grpc, containerPort: 7401}
        - {name: api, containerPort: 7402}
        - {name: admin, containerPort: 7403}
        - {name: join, containerPort: 7404}
        {{- if $console }}
        - {name: console, containerPort: 7405}
        {{- end }}
        resources: {{ $own.resources | default dict | toJson }}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        # Only readiness depends on the other servers. A restart would not bring a quorum back, and discovery works without one.
        readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3}
        {{- if not .Values.maintenance }}
        startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 300}
        livenessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
        {{- end }}
        volumeMounts:
        - {name: data, mountPath: /var/lib/pentad}
        - {name: config, mountPath: /etc/pentad/server, readOnly: true}
        - {name: tls, mountPath: /etc/pentad/tls, readOnly: true}
        {{- if .Values.joinTokenSecret }}
        - {name: join, mountPath: /etc/pentad/join, readOnly: true}
        {{- end }}
      {{- range $own.extraContainers }}
      - {{ toJson . }}
      {{- end }}
      volumes:
      - {name: config, configMap: {name: pentad-server}}
      - name: tls
        projected:
          defaultMode: 288 # 0440: the server reads the files through fsGroup
          sources:
          - secret: {name: {{ quote .Values.certificates.secretName }}}
          {{- range include "pentad-server.issued" . | fromYamlArray }}
          - secret: {name: pentad-{{ . }}-tls, items: [{key: tls.crt, path: {{ . }}.pem}, {key: tls.key, path: {{ . }}.key}]}
          {{- end }}
          {{- if $console }}
          - secret: {name: {{ quote .Values.console.secretName }}, items: [{key: tls.crt, path: console.pem}, {key: tls.key, path: console.key}]}
          {{- with .Values.console.clientSecretName }}
          - secret: {name: {{ quote . }}, items: [{key: secret, path: console.secret}]}
          {{- end }}
          {{- end }}
      {{- with .Values.joinTokenSecret }}
      - {name: join, secret: {secretName: {{ quote . }}, defaultMode: 288, optional: true}}
      {{- end }}
      {{- range $own.extraVolumes }}
      - {{ toJson . }}
      {{- end }}
