# A port that may speak Dubbo also has routes for generic_proxy. They refuse calls by a cluster that does not exist.
view: {class: envoy, region: hangzhou, center: hz-a}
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
onDemand:
- {type: type.googleapis.com/envoy.config.listener.v3.Listener, name: "dubbo/127.0.0.1:20880/orders:rpc"}
- {type: type.googleapis.com/envoy.extensions.filters.network.generic_proxy.v3.RouteConfiguration, name: "nosuch:rpc"}
