# Each center has a cluster with its own order of failover. No cluster in sz-a exports the service.
view: {region: hangzhou, center: hz-a}
service: orders
policy:
  weights: {hz-a: 30, sh-a: 70, sz-a: 10}
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
- cluster: sh-a
  endpoints:
  - {address: 10.3.0.1, ports: {grpc: 9000}}
