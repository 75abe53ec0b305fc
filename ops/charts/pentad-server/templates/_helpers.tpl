{{/* The labels that select the pod. They can't change. */}}
{{- define "pentad-server.selects" -}}
{app.kubernetes.io/name: pentad-server, app.kubernetes.io/part-of: pentad}
{{- end }}

{{/* The start of an object. Arguments: root, apiVersion, kind, name. */}}
{{- define "pentad-server.object" -}}
apiVersion: {{ index . 1 }}
kind: {{ index . 2 }}
metadata:
  name: {{ index . 3 }}
  namespace: {{ quote (first .).Release.Namespace }}
  labels: {app.kubernetes.io/name: pentad-server, app.kubernetes.io/part-of: pentad, app.kubernetes.io/managed-by: Helm}
{{- end }}

{{/* This server's item of the value servers, as JSON. */}}
{{- define "pentad-server.self" }}
{{- $byName := dict }}
{{- range .Values.servers }}{{ $_ := set $byName .name . }}{{ end }}
{{- $problem := printf "name: %q must be one of the names in servers: %v" .Values.name (keys $byName | sortAlpha) }}
{{- get $byName .Values.name | required $problem | toJson }}
{{- end }}

{{/* The server's configuration file. */}}
{{- define "pentad-server.config" }}
{{- $self := include "pentad-server.self" . | fromJson }}{{ $tls := "/etc/pentad/tls" -}}
{{ merge (pick $self "name" "region" "center") (pick .Values "newEstateUntil") (omit .Values.config "signing") | toYaml }}
dataDir: /var/lib/pentad
listen: {raft: "0.0.0.0:7400", grpc: "0.0.0.0:7401", api: "0.0.0.0:7402", admin: "0.0.0.0:7403"{{ if $self.join }}, join: "0.0.0.0:7404"{{ end }}{{ if $self.console }}, console: "0.0.0.0:7405"{{ end }}}
advertise: {{ pick $self "api" "join" | toJson }}
certificates: {cert: {{ $tls }}/server.pem, key: {{ $tls }}/server.key, ca: {{ $tls }}/ca.pem}
raftCertificates: {cert: {{ $tls }}/raft.pem, key: {{ $tls }}/raft.key, ca: {{ $tls }}/raft-ca.pem}
apiClientCA: {{ $tls }}/operators.pem
{{- if $self.join }}
signing: {cert: {{ $tls }}/signer.pem, key: {{ $tls }}/signer.key{{ with (.Values.config.signing).validity }}, validity: {{ . }}{{ end }}}
{{- end }}
{{- if $self.console }}
console:
  url: {{ print "https://" $self.console | trimSuffix ":443" | quote }}
  cert: {{ $tls }}/console.pem
  key: {{ $tls }}/console.key
  {{- pick .Values.console "clientID" "scopes" | toYaml | nindent 2 }}
  {{- if .Values.console.clientSecretName }}
  clientSecretFile: {{ $tls }}/console.secret
  {{- end }}
  others:
  {{- range .Values.servers }}{{ if and .console (ne .name $self.name) }}
  - {{ print "https://" .console | trimSuffix ":443" | quote }}
  {{- end }}{{ end }}
{{- end }}
{{- if .Values.joinTokenSecret }}
join: {tokenFile: /etc/pentad/join/token}
{{- end }}
servers:
{{- range .Values.servers }}
- {{ omit . "api" "join" "console" | toJson }}
{{- end }}
{{- end }}

{{/* The certificates that cert-manager issues, as a list of their files' names. */}}
{{- define "pentad-server.issued" }}
{{- if .Values.certificates.certManager.enabled -}}
[server, raft{{ if (include "pentad-server.self" . | fromJson).join }}, signer{{ end }}]
{{- end }}
{{- end }}
