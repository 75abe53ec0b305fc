# One Store for each driver with a keeper. `pentad keeper` runs beside each member, and listens at the address `keeper`.
#
# PostgreSQL: each commit waits for one standby. A primary that is cut off ends when its permit does.
apiVersion: pentad.dev/v1alpha1
kind: Store
metadata:
  name: accounts
spec:
  primary: hz-a
  replication: Synchronous
  holdsPermit: true
  members:
  - center: hz-a
    cluster: hz-a-vm
    postgres:
      address: accounts.hz-a.example:5432
      keeper: accounts.hz-a.example:7450
  - center: sh-a
    cluster: sh-a-vm
    postgres:
      address: accounts.sh-a.example:5432
      keeper: accounts.sh-a.example:7450
  - center: sz-a
    cluster: sz-a-vm
    postgres:
      address: accounts.sz-a.example:5432
      keeper: accounts.sz-a.example:7450
---
# MariaDB: a Disaster loses what was not copied yet. The precheck is red while the target is more than 5 seconds behind.
apiVersion: pentad.dev/v1alpha1
kind: Store
metadata:
  name: reviews
spec:
  primary: hz-a
  replication: Asynchronous
  holdsPermit: true
  lossLimit: 5s
  members:
  - center: hz-a
    cluster: hz-a-vm
    mysql:
      address: reviews.hz-a.example:3306
      keeper: reviews.hz-a.example:7450
  - center: sh-a
    cluster: sh-a-vm
    mysql:
      address: reviews.sh-a.example:3306
      keeper: reviews.sh-a.example:7450
  - center: sz-a
    cluster: sz-a-vm
    mysql:
      address: reviews.sz-a.example:3306
      keeper: reviews.sz-a.example:7450
---
# etcd elects its own leader, so it needs no permit.
apiVersion: pentad.dev/v1alpha1
kind: Store
metadata:
  name: leases
spec:
  primary: hz-a
  replication: Synchronous
  members:
  - center: hz-a
    cluster: hz-a-vm
    quorum:
      address: leases.hz-a.example:2379
      keeper: leases.hz-a.example:7450
  - center: sh-a
    cluster: sh-a-vm
    quorum:
      address: leases.sh-a.example:2379
      keeper: leases.sh-a.example:7450
  - center: sz-a
    cluster: sz-a-vm
    quorum:
      address: leases.sz-a.example:2379
      keeper: leases.sz-a.example:7450
---
# Patroni: each member is one Patroni cluster. This is no fence, because a primary that is cut off stays open.
apiVersion: pentad.dev/v1alpha1
kind: Store
metadata:
  name: reports
spec:
  primary: hz-a
  replication: Asynchronous
  members:
  - center: hz-a
    cluster: hz-a-vm
    patroni:
      address: reports.hz-a.example:5432
      keeper: reports.hz-a.example:7450
  - center: sh-a
    cluster: sh-a-vm
    patroni:
      address: reports.sh-a.example:5432
      keeper: reports.sh-a.example:7450
