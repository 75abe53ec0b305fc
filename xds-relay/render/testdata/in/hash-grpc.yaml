# The header chooses the instance, and in Envoy also the subset.
view: {region: hangzhou, center: hz-a}
service: orders
policy:
  hashHeader: x-user-id
  split: [{version: v1, weight: 3}, {version: v2, weight: 1}]
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}, labels: {version: v1}}
  - {address: 10.1.0.2, ports: {grpc: 9000}, labels: {app.kubernetes.io/version: v2, track: beta}}
