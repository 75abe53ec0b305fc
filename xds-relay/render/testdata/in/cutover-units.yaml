# The ownership map chooses the cell, and the cutover chooses within it.
view: {region: hangzhou, center: hz-a}
service: orders
cutovers: {legacy: 30}
unitizations:
  users:
    shards: 1
    units: [{name: rz01, cells: [{center: hz-a}]}]
    services: [{name: orders}]
ownership:
  users:
    epoch: "7"
    ranges: [{from: 0, to: 0, unit: rz01, cells: [rz01.hz-a], state: Open, since: "7"}]
exports:
- cluster: hz-a
  source: legacy
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
- cluster: hz-a
  unit: rz01
  endpoints:
  - {address: 10.1.0.2, ports: {grpc: 9000}}
