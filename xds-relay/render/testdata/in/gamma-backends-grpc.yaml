# One backend has a lane, and weights of centers in its policy. The other one is also in another network, where gRPC clients can't call it.
view: {region: hangzhou, center: hz-a}
service: next.shop
also: [orders.shop, far.shop]
policy: {weights: {hz-a: 3, hz-b: 1}}
clusters:
  sh-a: {center: sh-a, network: other, gateways: [{address: 10.9.0.1, port: 15080}]}
exports:
- {cluster: hz-a, service: orders.shop}
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
  - {address: 10.1.0.2, ports: {grpc: 9000}, labels: {pentad.dev/lane: blue}}
- {cluster: hz-b, endpoints: [{address: 10.2.0.1, ports: {grpc: 9000}}]}
- {cluster: hz-b, service: far.shop, endpoints: [{address: 10.2.0.2, ports: {grpc: 9000}}]}
- {cluster: sh-a, service: far.shop, endpoints: [{address: 10.3.0.1, ports: {grpc: 9000}}]}
routes:
- grpc: true
  namespace: shop
  name: orders
  parents: [{service: orders.shop}]
  rules:
  - matches: [{prefix: /}]
    backends: [{service: next.shop, port: 9000, weight: 4}, {service: far.shop, port: 9000, weight: 1}]
