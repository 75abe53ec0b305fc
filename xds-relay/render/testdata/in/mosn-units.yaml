# Ranges are regular expressions. A port without a protocol has the reads of HTTP, gRPC, Dubbo and SOFARPC.
view: {class: mosn, region: hangzhou, center: hz-a}
service: orders
exports:
- cluster: hz-a
  unit: rz01
  ports: [{name: rpc, number: 20880, protocol: TCP}]
  endpoints:
  - {address: 10.1.0.1, ports: {rpc: 20880}}
unitizations:
  users:
    shards: 100
    key: {header: x-user-id, function: LastDigits}
    units:
    - name: rz01
      cells: [{center: hz-a}]
    services:
    - name: orders
      reads: [GET /orders/*, /shop.Orders/get, /shop.Catalog/*]
ownership:
  users:
    epoch: "8"
    ranges:
    - {from: 0, to: 24, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 25, to: 99, unit: rz01, cells: [rz01.hz-a], state: Open, since: "7"}
