# gRPC knows only the limit of calls in progress.
view: {region: hangzhou, center: hz-a}
service: orders
policy:
  limits: {calls: 100, connections: 10, callsPerSecond: 50, burst: 200}
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
