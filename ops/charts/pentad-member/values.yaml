# `pentad cluster join NAME --print values` prints the values down to externalMetrics, and openShift. None of them is secret.

# The name of the Cluster, and where it is.
cluster: ""
region: ""
center: ""
# All servers, as {name: hz-a, region: hangzhou, center: hz-a, grpc: "10.1.0.1:7401", join: "10.1.0.1:7404"}.
servers: []
# The estate's CA certificates in PEM. With them, the pods join with their ServiceAccount tokens. Without them, they need the one-time
# tokens from `pentad cluster join NAME --print tokens`.
ca: ""
# The estate's trust domain. It is needed with ca.
domain: ""

image:
  repository: pentad.dev/pentad
  tag: "" # without tag and digest: the chart's appVersion
  digest: ""
  pullPolicy: IfNotPresent

# Install the CRDs ServiceExport and ServiceImport. Set it to false if something else owns them. The chart never deletes them.
crds: true
# The rights that the agent needs for spec.imports and spec.serviceEntries of the Cluster. An empty selector selects all namespaces.
imports: {enabled: false, namespaceSelector: {}}
serviceEntries: {enabled: false, namespaceSelector: {}}
# Let the agent apply Applications.
deploy: false
# Let Pentad's admins and viewers read workloads and logs with kubectl.
proxy: true
# Serve the planned load of TrafficShifts to HorizontalPodAutoscalers.
externalMetrics: false

imagePullSecrets: [] # as {name: registry}
# Set it on OpenShift, which chooses the ids of user and group itself.
openShift: false

agent:
  resources: {} # empty: a LimitRange requests 100m of CPU and 128Mi of memory
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # A constraint without a labelSelector gets the selector of these pods.
  topologySpreadConstraints: &spread
  - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}
  - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}
  # Further containers of the pods, and their volumes, as in a pod's spec.
  extraContainers: []
  extraVolumes: []

relay:
  resources: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: *spread
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}
  # Further containers of the pods, and their volumes, as in a pod's spec.
  extraContainers: []
  extraVolumes: []
  # How long a relay keeps serving after its pod is deleted, until no node sends it new connections.
  shutdownDelaySeconds: 5
  # Kubernetes refuses a later change. An empty className is the default StorageClass.
  storage: {className: "", size: 1Gi}

monitoring:
  # Add a PodMonitor for the Prometheus operator.
  enabled: false
  labels: {} # those that your Prometheus selects PodMonitors by
  interval: "" # empty: that of your Prometheus
  # The namespace of Prometheus. The NetworkPolicies admit it, and those with the label pentad.dev/monitoring: "true".
  namespace: ""
