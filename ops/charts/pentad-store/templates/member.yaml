{{- $files := include "pentad-store.files" . }}
{{- $cluster := include "pentad-store.cluster" . -}}
apiVersion: v1
kind: ConfigMap
{{ include "pentad-store.metadata" . }}
data:
  {{- $files | nindent 2 }}
  initialize: {{ .Files.Get "scripts/initialize.sh" | toJson }}
  setup.sql: {{ .Files.Get "scripts/setup.sql" | toJson }}
  settings: {{ include "pentad-store.settings" . | toJson }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "pentad-store.metadata" . }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
{{ include "pentad-store.metadata" . }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.externalIPs }}
  externalIPs: {{ toJson . }}
  {{- end }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- /* A member without data isn't ready, but must get the order to copy the primary. */}}
  publishNotReadyAddresses: true
  selector: {{ include "pentad-store.selects" . }}
  ports:
  - {name: postgres, port: 5432, targetPort: postgres}
  - {name: keeper, port: 7450, targetPort: keeper}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "pentad-store.metadata" . }}
spec:
  podSelector: {matchLabels: {{ include "pentad-store.selects" . }}}
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 5432}, {port: 7450}]
  - ports: [{port: 7451}]
    from: [{namespaceSelector: {matchLabels: {pentad.dev/monitoring: "true"}}}]
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "pentad-store.metadata" . }}
spec:
  replicas: 1
  serviceName: {{ toJson .Values.store }}
  {{- /* Otherwise Kubernetes doesn't replace a pod that isn't ready, and a wrong value could not be taken back. */}}
  podManagementPolicy: Parallel
  selector: {matchLabels: {{ include "pentad-store.selects" . }}}
  template:
    metadata:
      labels:
        {{- range $key, $value := .Values.podLabels }}
        {{ toJson $key }}: {{ toJson $value }}
        {{- end }}
        app.kubernetes.io/name: pentad-store
        app.kubernetes.io/instance: {{ toJson .Values.store }}
      annotations:
        {{- range $key, $value := .Values.podAnnotations }}
        {{ toJson $key }}: {{ toJson $value }}
        {{- end }}
        kubectl.kubernetes.io/default-container: postgres
        pentad.dev/content: "{{ printf "%.16s" (sha256sum $files) }}"
    spec:
      serviceAccountName: {{ toJson .Values.store }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- /* The keeper halts the database after 50 s. */}}
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
        fsGroupChangePolicy: OnRootMismatch
        {{- if not .Values.openShift }}
        runAsUser: {{ toJson .Values.postgres.userID }}
        runAsGroup: {{ toJson .Values.postgres.userID }}
        fsGroup: {{ toJson .Values.postgres.userID }}
        {{- end }}
      {{- range $field := list "nodeSelector" "tolerations" "affinity" "priorityClassName" "imagePullSecrets" }}
      {{- with index $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      initContainers:
      - name: program
        {{- include "pentad-store.pentad" . | nindent 8 }}
        command: [pentad, pod, copy, /pentad/pentad]
        volumeMounts: [{name: program, mountPath: /pentad}]
      - name: identity
        {{- include "pentad-store.pentad" . | nindent 8 }}
        command: [pentad, certs, pod, --cluster={{ $cluster }}, --name=store/{{ .Values.store }}.{{ .Values.center }}, --out-dir=/identity, --keep]
        restartPolicy: Always
        startupProbe:
          exec: {command: [pentad, certs, show, /identity/tls.crt, /identity/tls.key, /identity/ca.crt]}
          periodSeconds: 2
          timeoutSeconds: 10
          failureThreshold: 150
        volumeMounts:
        - {name: identity, mountPath: /identity}
        - {name: token, mountPath: /var/run/secrets/pentad, readOnly: true}
        - {name: ca, mountPath: /etc/pentad, readOnly: true}
      containers:
      - name: postgres
        image: {{ toJson .Values.postgres.image }}
        imagePullPolicy: {{ .Values.postgres.pullPolicy }}
        command: [sh, /etc/pentad-store/start]
        env: [{name: PGDATA, value: /data/postgres}]
        ports:
        - {name: postgres, containerPort: 5432}
        - {name: keeper, containerPort: 7450}
        - {name: admin, containerPort: 7451}
        {{- with .Values.resources }}
        resources: {{ toJson . }}
        {{- end }}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        {{- /* The fuse halts the database of a keeper that hangs. This probe brings the member back. */}}
        livenessProbe:
          httpGet: {path: /healthz, port: admin}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
          terminationGracePeriodSeconds: 5
        readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 3, timeoutSeconds: 5}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: program, mountPath: /pentad, readOnly: true}
        - {name: config, mountPath: /etc/pentad-store, readOnly: true}
        - {name: passwords, mountPath: /passwords, readOnly: true}
        - {name: identity, mountPath: /identity, readOnly: true}
        {{- if .Values.postgres.tlsSecret }}
        - {name: tls, mountPath: /tls, readOnly: true}
        {{- end }}
        - {name: sockets, mountPath: /var/run/postgresql}
        - {name: tmp, mountPath: /tmp}
        - {name: shm, mountPath: /dev/shm}
      volumes:
      - {name: program, emptyDir: {}}
      - {name: config, configMap: {name: {{ toJson .Values.store }}}}
      - name: passwords
        secret:
          secretName: {{ toJson .Values.secret }}
          defaultMode: 288 # 0440
          items: [{key: keeper, path: keeper}{{ if .Values.database }}, {key: owner, path: owner}{{ end }}]
      - {name: identity, emptyDir: {medium: Memory}}
      - {name: token, projected: {sources: [{serviceAccountToken: {audience: pentad/{{ $cluster }}, path: token}}]}}
      - {name: ca, configMap: {name: pentad-ca}}
      {{- with .Values.postgres.tlsSecret }}
      - {name: tls, secret: {secretName: {{ toJson . }}, defaultMode: 288}}
      {{- end }}
      - {name: sockets, emptyDir: {}}
      - {name: tmp, emptyDir: {}}
      - {name: shm, emptyDir: {medium: Memory}}
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ .Values.storage.size }}}}
      {{- with .Values.storage.className }}
      storageClassName: {{ toJson . }}
      {{- end }}
