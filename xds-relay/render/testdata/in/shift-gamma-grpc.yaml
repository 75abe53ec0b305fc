# A shift steers one of two backends. Its weights and drops apply to the part of that backend.
view: {region: hangzhou, center: hz-a}
service: next.shop
also: [orders.shop]
policy: {importance: 4}
shift:
  services:
  - {name: next.shop, steered: true, table: [{from: hz-a, to: {hz-a: 9990, sh-a: 10}}], drops: [{importance: 4, share: 5000}]}
exports:
- {cluster: hz-a, endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}, {address: 10.1.0.2, ports: {grpc: 9000}}]}
- {cluster: sh-a, endpoints: [{address: 10.3.0.1, ports: {grpc: 9000}}]}
- {cluster: hz-a, service: orders.shop, endpoints: [{address: 10.1.0.3, ports: {grpc: 9000}}]}
routes:
- grpc: true
  namespace: shop
  name: orders
  parents: [{service: orders.shop}]
  rules:
  - matches: [{prefix: /}]
    backends: [{service: next.shop, port: 9000, weight: 1}, {service: orders.shop, port: 9000, weight: 1}]
