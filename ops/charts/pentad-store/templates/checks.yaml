{{- range list "store" "members" "center" "primary" "secret" }}
  {{- if not (get $.Values .) }}
    {{- fail (printf "%s: must not be empty. The chart's values.yaml explains it" .) }}
  {{- end }}
{{- end }}

{{- $centers := list }}{{ $hosts := list }}
{{- range $i, $member := .Values.members }}
  {{- if has .center $centers }}{{ fail (printf "members[%d].center: %q is there twice: a Store has one member in a center" $i .center) }}{{ end }}
  {{- if has .host $hosts }}{{ fail (printf "members[%d].host: %q is there twice: give each member an address of its own" $i .host) }}{{ end }}
  {{- $centers = append $centers .center }}{{ $hosts = append $hosts .host }}
{{- end }}
{{- if lt (len $centers) 2 }}{{ fail "members: has only one member: add a standby in another center" }}{{ end }}
{{- range $field, $center := pick .Values "center" "primary" }}
  {{- if not (has $center $centers) }}{{ fail (printf "%s: %q is no center in members: choose one of %s" $field $center (join ", " $centers)) }}{{ end }}
{{- end }}

{{- if regexMatch "^(postgres|pentad|public|none|template[01]|pg_.*)$" .Values.database }}
  {{- fail (printf "database: %q is reserved for PostgreSQL or the keeper: choose another name" .Values.database) }}
{{- end }}
{{- $own := "port|listen_addresses|unix_socket_directories|data_directory|(config|hba|ident)_file|include.*|ssl|ssl_(cert|key)_file" }}
{{- $keepers := "hot_standby|primary_conninfo|primary_slot_name|synchronous_standby_names|recovery_target.*" }}
{{- range $name, $value := .Values.postgres.parameters }}
  {{- if regexMatch (printf "(?i)^(%s|%s)$" $own $keepers) $name }}
    {{- fail (printf "postgres.parameters.%s: the chart or the keeper sets this parameter: remove it" $name) }}
  {{- end }}
{{- end }}

{{- range list "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
  {{- if hasKey ($.Values.podLabels | default dict) . }}{{ fail (printf "podLabels: the chart sets %s: remove it" .) }}{{ end }}
{{- end }}
{{- if and .Values.service.loadBalancerSourceRanges (ne .Values.service.type "LoadBalancer") }}
  {{- fail (printf "service.loadBalancerSourceRanges: has no effect with the type %s: remove it, or set service.type to LoadBalancer" .Values.service.type) }}
{{- end }}
