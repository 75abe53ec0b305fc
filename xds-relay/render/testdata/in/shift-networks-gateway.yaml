# The caller has applied the shift. The gateway of the target network neither weighs nor drops the call again.
view: {class: network-gateway, region: shanghai, center: sh-a}
service: orders
policy: {importance: 4}
shift:
  services:
  - {name: orders, steered: true, table: [{from: "*", to: {hz-a: 5000, sh-a: 5000}}], drops: [{importance: 4, share: 5000}]}
clusters:
  sh-a: {center: sh-a, network: cloud, gateways: [{address: 10.9.0.1, port: 15080}]}
exports:
- {cluster: hz-a, endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}, {address: 10.1.0.2, ports: {grpc: 9000}}]}
- {cluster: sh-a, endpoints: [{address: 10.3.0.1, ports: {grpc: 9000}}]}
