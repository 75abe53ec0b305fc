# The row weighs the active cells, and an unlisted one has 100. The standby gets no calls, and the freeze holds.
view: {region: hangzhou, center: hz-a}
service: orders
shift:
  services:
  - {name: orders, steered: true, table: [{from: hz-a, to: {hz-b: 3000, sh-a: 7000}}], drops: [{importance: 4, share: 2500}]}
exports:
- {cluster: hz-a, endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}]}
- {cluster: hz-b, endpoints: [{address: 10.2.0.1, ports: {grpc: 9000}}]}
- {cluster: sh-a, endpoints: [{address: 10.3.0.1, ports: {grpc: 9000}}]}
unitizations:
  users:
    shards: 100
    units: [{name: rz01, cells: [{center: hz-a}, {center: hz-b}, {center: sh-a}]}]
    services: [{name: orders}]
ownership:
  users:
    epoch: "8"
    ranges:
    - {from: 0, to: 49, unit: rz01, cells: [rz01.hz-a, rz01.hz-b], state: Open, since: "7"}
    - {from: 50, to: 99, unit: rz01, cells: [rz01.hz-a, rz01.hz-b], state: Frozen, since: "8"}
