# The split chooses within the owner's cell. Only reads are repeated, and the frozen range stays refused.
view: {class: envoy, region: hangzhou, center: hz-a}
service: orders
policy:
  split: [{version: v1, weight: 9}, {version: v2, weight: 1}]
  retries: {count: 1}
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}, labels: {version: v1}}
  - {address: 10.1.0.2, ports: {grpc: 9000}, labels: {app.kubernetes.io/version: v2, track: beta}}
unitizations:
  users:
    shards: 100
    key: {header: x-user-id, function: LastDigits}
    units:
    - {name: rz01, cells: [{center: hz-a}]}
    services:
    - {name: orders, reads: [/shop.Orders/Get]}
ownership:
  users:
    epoch: "8"
    ranges:
    - {from: 0, to: 49, unit: rz01, cells: [rz01.hz-a], state: Open, since: "7"}
    - {from: 50, to: 99, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
