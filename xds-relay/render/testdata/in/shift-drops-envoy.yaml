# Reports have importance 3, and other calls 2. Envoy writes the policy's importance into the header, unless that has a higher number.
view: {class: envoy, region: hangzhou, center: hz-a}
service: orders
policy:
  importance: 2
  routes: [{match: {path: {exact: /shop.Orders/Report}}, importance: 3}]
shift:
  services:
  - {name: orders, steered: true, drops: [{importance: 3, share: 10}, {importance: 4, share: 10000}]}
exports:
- {cluster: hz-a, endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}]}
