{{/*
pentad dev renders this file and member.yaml without Helm, so both may use only the functions that ../../charts.go has. A test compares
its output with Helm's.
*/}}

{{/* The labels that select the pod. They can't change. */}}
{{- define "pentad-store.selects" -}}
{app.kubernetes.io/name: pentad-store, app.kubernetes.io/instance: {{ toJson .Values.store }}}
{{- end }}

{{- define "pentad-store.metadata" -}}
metadata:
  name: {{ toJson .Values.store }}
  namespace: {{ toJson .Release.Namespace }}
  labels: {{ include "pentad-store.selects" . }}
{{- end }}

{{- define "pentad-store.cluster" -}}
{{ range .Values.members }}{{ if eq .center $.Values.center }}{{ .cluster }}{{ end }}{{ end }}
{{- end }}

{{/* The image and the privileges of a container that runs Pentad's image. */}}
{{- define "pentad-store.pentad" -}}
{{- with .Values.image -}}
image: "{{ .repository }}{{ if or .tag (not .digest) }}:{{ or .tag $.Chart.AppVersion }}{{ end }}{{ with .digest }}@{{ . }}{{ end }}"
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 256Mi}}
{{- end }}

{{/* The files in /etc/pentad-store whose change needs a new pod. */}}
{{- define "pentad-store.files" -}}
start: {{ .Files.Get "scripts/start.sh" | toJson }}
keeper.yaml: |
  store: {{ toJson .Values.store }}
  center: {{ toJson .Values.center }}
  dataDir: /data/keeper
  listen: {grpc: "0.0.0.0:7450", admin: "0.0.0.0:7451"}
  certificates: {cert: /identity/tls.crt, key: /identity/tls.key, ca: /identity/ca.crt}
  agent: {cluster: {{ include "pentad-store.cluster" . | toJson }}}
  relays: ["pentad-relay-0.pentad-relay.pentad-system:7601", "pentad-relay-1.pentad-relay.pentad-system:7601"]
  postgres:
    dataDir: /data/postgres
    passwordFile: /passwords/keeper
    tls: {{ if .Values.postgres.tlsSecret }}{caFile: /tls/ca.crt}{{ else }}{mode: require}{{ end }}
postgresql.conf: |
  listen_addresses = '*'
  unix_socket_directories = '/var/run/postgresql'
  hba_file = '/etc/pentad-store/pg_hba.conf'
  ident_file = '/etc/pentad-store/pg_ident.conf'
  ssl = on
  {{- $tls := "/identity" }}{{ if .Values.postgres.tlsSecret }}{{ $tls = "/tls" }}{{ end }}
  ssl_cert_file = '{{ $tls }}/tls.crt'
  ssl_key_file = '{{ $tls }}/tls.key'
  wal_log_hints = on
  {{- range $name, $value := .Values.postgres.parameters }}
  {{- if ne (printf "%T" $value) "string" }}{{ $value = toJson $value }}{{ end }}
  {{ $name }} = '{{ $value | replace `\` `\\` | replace "'" "''" }}'
  {{- end }}
pg_ident.conf: ""
pg_hba.conf: |
  local all all trust
  host postgres pentad 127.0.0.1/32 scram-sha-256
  hostssl postgres,replication pentad all scram-sha-256
  host all pentad all reject
  {{- range .Values.postgres.hba }}
  {{ . }}
  {{- end }}
{{- end }}

{{/* What the script initialize needs to know. A change of it needs no new pod. */}}
{{- define "pentad-store.settings" -}}
center={{ .Values.center }}
primary={{ .Values.primary }}
database={{ .Values.database }}
replication={{ .Values.replication }}
others='{{ range .Values.members }}{{ if ne .center $.Values.center }} {{ .center }}={{ .host }}{{ end }}{{ end }}'
{{- end }}

{{- define "pentad-store.store" -}}
apiVersion: pentad.dev/v1alpha1
kind: Store
metadata: {name: {{ toJson .Values.store }}}
spec:
  primary: {{ toJson .Values.primary }}
  replication: {{ .Values.replication }}
  holdsPermit: true
  members:
  {{- range .Values.members }}
  {{- $host := .host }}{{ if contains ":" $host }}{{ $host = printf "[%s]" $host }}{{ end }}
  - {center: {{ toJson .center }}, cluster: {{ toJson .cluster }}, postgres: {address: "{{ $host }}:5432", keeper: "{{ $host }}:7450"}}
  {{- end }}
{{- end }}

{{/* The entry in spec.workloads of this member's Cluster. */}}
{{- define "pentad-store.workload" -}}
{namespace: {{ toJson .Release.Namespace }}, serviceAccount: {{ toJson .Values.store }}, names: [store/{{ .Values.store }}.{{ .Values.center }}]}
{{- end }}
