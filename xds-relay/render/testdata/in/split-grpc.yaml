# v3 has no instance, so it gets no calls. v1 has the weight 0, so it isn't among the usual instances.
view: {region: hangzhou, center: hz-a}
service: orders
policy:
  split:
  - {version: v1, weight: 0}
  - {version: v2, weight: 90}
  - {version: v3, weight: 5}
  - {labels: {track: canary}, weight: 5}
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}, labels: {version: v1}}
  - {address: 10.1.0.2, ports: {grpc: 9000}, labels: {app.kubernetes.io/version: v2, track: beta}}
  - {address: 10.1.0.3, ports: {grpc: 9000}, labels: {track: canary}}
