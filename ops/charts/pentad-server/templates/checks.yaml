{{- /* The rules that values.schema.json can't express. */}}
{{- $seen := dict }}
{{- range $i, $server := .Values.servers }}
  {{- range $key, $value := omit $server "region" "center" }}
    {{- $field := printf "servers[%d].%s" $i $key }}
    {{- with get $seen $value }}{{ fail (printf "%s: %q must differ from %s" $field $value .) }}{{ end }}
    {{- $_ := set $seen $value $field }}
    {{- if regexMatch "(?i)\\.clusterset\\.local\\.?:" $value }}
      {{- fail (printf "%s: %q is an imported service, which needs running servers: use an address that works without Pentad" $field $value) }}
    {{- end }}
    {{- if and (ne $key "name") (gt (splitList ":" $value | last | atoi) 65535) }}
      {{- fail (printf "%s: the port of %q must be at most 65535" $field $value) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if and .Values.joinTokenSecret (eq (len .Values.servers) 1) }}
  {{- fail "joinTokenSecret: servers names no other server to join: add one, or restore this server from a backup" }}
{{- end }}
{{- with .Values.certificates.certManager }}
  {{- if and .enabled (deepEqual .issuerRef .raftIssuerRef) }}
    {{- fail (printf "certificates.certManager.raftIssuerRef: %q is also issuerRef: give Raft its own CA" .issuerRef.name) }}
  {{- end }}
{{- end }}
{{- if (include "pentad-server.self" . | fromJson).console }}
  {{- $audiences := list }}{{ with .Values.config.issuers }}{{ $audiences = (first .).issuer.audiences }}{{ end }}
  {{- if not (has .Values.console.clientID $audiences) }}
    {{- fail (printf "console.clientID: %q must be one of config.issuers[0].issuer.audiences: %v" .Values.console.clientID $audiences) }}
  {{- end }}
{{- end }}
