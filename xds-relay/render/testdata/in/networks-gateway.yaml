# A network gateway has only the cells of its own cluster. It refuses frozen shards, and those of other clusters.
view: {class: network-gateway, region: shanghai, center: sh-a}
service: orders
clusters:
  hz-a: {center: hz-a, gateways: [{address: 10.9.0.2, port: 15080}]}
  sh-a: {center: sh-a, network: cloud, gateways: [{address: 10.9.0.1, port: 15080}]}
exports:
- {cluster: hz-a, unit: rz01, endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}]}
- {cluster: sh-a, unit: rz02, endpoints: [{address: 10.3.0.1, ports: {grpc: 9000}}]}
unitizations:
  users:
    shards: 100
    units:
    - {name: rz01, cells: [{center: hz-a}]}
    - {name: rz02, cells: [{center: sh-a}]}
    services: [{name: orders}]
ownership:
  users:
    epoch: "8"
    ranges:
    - {from: 0, to: 49, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
    - {from: 50, to: 98, unit: rz02, cells: [rz02.sh-a], state: Open, since: "8"}
    - {from: 99, to: 99, unit: rz02, cells: [rz02.sh-a], state: Frozen, since: "8"}
onDemand:
- {Type: type.googleapis.com/envoy.config.listener.v3.Listener, Name: "gateway/sh-a/0.0.0.0:15080/10.1.0.0/16,fd00:1::/48"}
