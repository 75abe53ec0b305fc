# A part of rz01 is frozen: its writes are aborted on their usual route, and its reads continue.
view: {region: hangzhou, center: hz-a}
service: orders
exports:
- cluster: hz-a
  unit: rz01
  ports: [{name: grpc, number: 9000, protocol: GRPC}]
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
- cluster: hz-b
  unit: rz01
  ports: [{name: grpc, number: 9000, protocol: GRPC}]
  endpoints:
  - {address: 10.2.0.1, ports: {grpc: 9000}}
- cluster: sh-a
  unit: rz01
  ports: [{name: grpc, number: 9000, protocol: GRPC}]
  endpoints:
  - {address: 10.31.0.1, ports: {grpc: 9000}}
- cluster: sh-a
  unit: rz03
  ports: [{name: grpc, number: 9000, protocol: GRPC}]
  endpoints:
  - {address: 10.3.0.1, ports: {grpc: 9000}}
- cluster: sh-b
  unit: rz03
  ports: [{name: grpc, number: 9000, protocol: GRPC}]
  endpoints:
  - {address: 10.4.0.1, ports: {grpc: 9000}}
- cluster: sz-a
  unit: rz03
  ports: [{name: grpc, number: 9000, protocol: GRPC}]
  endpoints:
  - {address: 10.5.0.1, ports: {grpc: 9000}}
unitizations:
  users:
    shards: 100
    key: {header: x-user-id, function: LastDigits}
    units:
    - name: rz01
      cells: [{center: hz-a}, {center: hz-b}, {center: sh-a, standby: true}]
    - name: rz03
      cells: [{center: sh-a}, {center: sh-b}, {center: sz-a, standby: true}]
    services:
    - name: orders
      reads: [GET /orders/*, /shop.Orders/Get, /shop.Catalog/*]
ownership:
  users:
    epoch: "8"
    ranges:
    - {from: 0, to: 24, unit: rz01, cells: [rz01.hz-a, rz01.hz-b], state: Frozen, since: "8"}
    - {from: 25, to: 49, unit: rz01, cells: [rz01.hz-a, rz01.hz-b], state: Open, since: "7"}
    - {from: 50, to: 99, unit: rz03, cells: [rz03.sh-a, rz03.sh-b], state: Open, since: "7"}
