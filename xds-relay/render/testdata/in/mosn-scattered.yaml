# More than four reads are matched together, and more than 64 ranges share routes by their destination.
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
      reads: [GET /orders/*, /shop.Orders/get, /shop.Orders/list, /shop.Catalog/*, WEBSOCKET /live/**]
ownership:
  users:
    epoch: "8"
    ranges:
    - {from: 0, to: 24, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 25, to: 25, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 26, to: 26, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 27, to: 27, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 28, to: 28, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 29, to: 29, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 30, to: 30, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 31, to: 31, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 32, to: 32, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 33, to: 33, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 34, to: 34, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 35, to: 35, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 36, to: 36, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 37, to: 37, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 38, to: 38, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 39, to: 39, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 40, to: 40, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 41, to: 41, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 42, to: 42, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 43, to: 43, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 44, to: 44, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 45, to: 45, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 46, to: 46, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 47, to: 47, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 48, to: 48, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 49, to: 49, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 50, to: 50, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 51, to: 51, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 52, to: 52, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 53, to: 53, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 54, to: 54, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 55, to: 55, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 56, to: 56, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 57, to: 57, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 58, to: 58, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 59, to: 59, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 60, to: 60, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 61, to: 61, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 62, to: 62, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 63, to: 63, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 64, to: 64, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 65, to: 65, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 66, to: 66, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 67, to: 67, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 68, to: 68, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 69, to: 69, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 70, to: 70, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 71, to: 71, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 72, to: 72, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 73, to: 73, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 74, to: 74, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 75, to: 75, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 76, to: 76, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 77, to: 77, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 78, to: 78, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 79, to: 79, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 80, to: 80, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 81, to: 81, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 82, to: 82, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 83, to: 83, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 84, to: 84, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 85, to: 85, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 86, to: 86, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
    - {from: 87, to: 87, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 88, to: 99, unit: rz01, cells: [rz01.hz-a], state: Frozen, since: "8"}
