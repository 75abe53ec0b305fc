# Install the chart once for each member, with the same file and another --set center=CENTER.

# The name of the Store. The StatefulSet, its Service and its ServiceAccount get this name too.
store: ""
# All members, as {center: hz-a, cluster: hz-a-k8s, host: orders.hz-a.example.com}. host is the DNS name or IP address at which the
# pods of all clusters reach that member's Service.
members: []
# The center of this member.
center: ""
# The center of the first primary. A later move of the Store needs no change here.
primary: ""
replication: Synchronous # or Asynchronous

# An existing Secret, with the same values in all clusters. Its key "keeper" has the password of the keepers' role, and its key "owner"
# that of the database's owner. The superuser has no password, and logs in only from inside the pod.
secret: ""
# A database for your application, which a role of the same name owns. It is created with the first primary. Empty: none.
database: ""

# Pentad's image, from which the keeper is copied.
image:
  repository: pentad.dev/pentad
  tag: "" # without tag and digest: the chart's appVersion
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: [] # as {name: registry}

postgres:
  # PostgreSQL 15 or later, with sh and PostgreSQL's programs in PATH. All members need the same major version.
  image: docker.io/library/postgres:17
  pullPolicy: IfNotPresent
  # The id of a user and a group that the image has. It is 70 in the Alpine images.
  userID: 999
  # Lines of postgresql.conf. A member that misses more WAL than wal_keep_size needs a new copy.
  parameters:
    wal_keep_size: 1GB
  # The lines of pg_hba.conf for applications. The keepers' lines come before them.
  hba:
  - host all all all scram-sha-256
  # A Secret with tls.crt, tls.key and ca.crt for this member's host. With it, members verify each other's certificates. Without it,
  # they encrypt with the pod's certificate, and don't verify it.
  tlsSecret: ""

# Set it on OpenShift, which chooses the ids of user and group itself.
openShift: false

# Kubernetes refuses a later change. An empty className is the default StorageClass.
storage: {className: "", size: 10Gi}

# The Service has the ports 5432 for PostgreSQL and 7450 for the keeper.
service:
  type: ClusterIP # or LoadBalancer
  annotations: {}
  externalIPs: []
  loadBalancerSourceRanges: []

resources: {requests: {cpu: 100m, memory: 256Mi}}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podLabels: {}
podAnnotations: {}
