# Users on two units, by the last two digits of their number. Each unit has a database, and stands by in the other one's region.
apiVersion: pentad.dev/v1alpha1
kind: Unitization
metadata: {name: users}
spec:
  shards: 100
  key: {header: x-user-id, function: LastDigits}
  keySources: [{query: user}]
  isolation: Keep
  guard: true
  hold: {timeout: 1m}      # requests wait during a move
  permit: {duration: 10s}  # twice the default, because three clusters share one machine
  services:
  - name: orders.shop
    reads: [GET /orders, GET /invoices]
  units:
  - name: rz01
    store: orders-rz01
    shards: [{from: 0, to: 49}]
    cells: [{center: hz-a}, {center: sh-a, standby: true}]
  - name: rz02
    store: orders-rz02
    shards: [{from: 50, to: 99}]
    cells: [{center: sh-a}, {center: hz-a, standby: true}]
---
apiVersion: pentad.dev/v1alpha1
kind: ServicePolicy
metadata: {name: orders.shop}
spec:
  service: orders.shop
  gateway: {hosts: [localhost, 127.0.0.1], port: http}
{{- range .Regions}}
---
apiVersion: pentad.dev/v1alpha1
kind: RecoveryPlan
metadata: {name: leave-{{.}}}
spec:
  evacuate: {region: {{.}}}
  objectives: {rto: 3m0s, rpo: 0s}
  failbackAfter: 15s
  stages:
  - steps: [{name: users, switchover: [users]}]
{{- end}}
