# docs/guides/run/helm-servers.md has the steps. None of these values is secret.

# Which of the servers runs in this cluster.
name: ""
# All servers, the same list in every cluster. The addresses are those of each server's Service, as other clusters reach it:
# {name: hz-a, region: hangzhou, center: hz-a, raft: "10.1.0.1:7400", grpc: "10.1.0.1:7401", api: "10.1.0.1:7402", join: "10.1.0.1:7404"}
# A server with `join` signs the certificates of agents and relays.
servers: []
# For the first start: a time soon after it. Later, servers whose volumes are all empty wait instead of beginning a second estate.
newEstateUntil: "1970-01-01T00:00:00Z"
# To join a running estate: a Secret whose key `token` is from `pentad token create server`. It is read only while the volume is empty.
joinTokenSecret: ""
# Run the pod without a server, for `pentad recover` and `pentad restore`.
maintenance: false
# Further fields of the server's configuration: deadAfter, electionTimeout, roundTrip, audit, issuers, and signing.validity.
config: {}
# A server with an address `console`, such as "hz-a.pentad.example:7405", serves the console. See docs/guides/access/sign-on.md.
console:
  secretName: pentad-console # with tls.crt and tls.key, which browsers trust
  clientID: pentad-console
  clientSecretName: "" # for a confidential client: a Secret with the key `secret`
  scopes: []

image:
  repository: pentad.dev/pentad
  tag: "" # without tag and digest: the chart's appVersion
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: [] # as {name: registry}
# Set it on OpenShift, which chooses the ids of user and group itself.
openShift: false

# The Service has the ports of this server's addresses. With the type NodePort, they are the node ports.
service:
  type: "" # LoadBalancer, NodePort or ClusterIP. There is no default, because a load balancer may be public
  annotations: {}
  # Optional: loadBalancerIP, loadBalancerClass, loadBalancerSourceRanges, clusterIP, externalTrafficPolicy.

certificates:
  # The Secret with the files of `pentad certs init`. With cert-manager, it has only ca.pem, raft-ca.pem and operators.pem.
  secretName: pentad-server
  certManager:
    enabled: false
    domain: "" # the estate's trust domain
    issuerRef: {name: pentad-identities, kind: Issuer}
    raftIssuerRef: {name: pentad-raft, kind: Issuer}

server:
  resources: {requests: {cpu: 100m, memory: 256Mi}}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}
  # Further containers of the pods, and their volumes, as in a pod's spec.
  extraContainers: []
  extraVolumes: []
  # Kubernetes refuses a later change. An empty className is the default StorageClass.
  storage: {className: "", size: 10Gi}

# A budget sees only this cluster's one server, not the quorum. With 0, a drain waits until you delete the pod. With 1, nothing keeps
# several clusters from evicting their servers at the same time.
disruptionBudget: {maxUnavailable: 0}

monitoring:
  # Add a PodMonitor for the Prometheus operator.
  enabled: false
  labels: {} # those that your Prometheus selects PodMonitors by
  interval: "" # empty: that of your Prometheus
  # The namespace of Prometheus. The NetworkPolicy admits it, and those with the label pentad.dev/monitoring: "true".
  namespace: ""
