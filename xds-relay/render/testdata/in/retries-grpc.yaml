# Envoy has a budget. gRPC has none, so it repeats a call once.
view: {region: hangzhou, center: hz-a}
service: orders
policy:
  retries: {count: 3, when: [Unavailable, ResourceExhausted]}
  limits: {retryPercent: 10}
  routes:
  - match: {path: {exact: /shop.Orders/Create}}
    retries: {count: 0}
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
