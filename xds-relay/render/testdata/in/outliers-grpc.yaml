# Of six endpoints, at most 12 % or one are ejected, so hz-a keeps one.
view: {region: hangzhou, center: hz-a}
service: orders
policy:
  outliers: {errorPercent: 50, interval: 5s}
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
  - {address: 10.1.0.2, ports: {grpc: 9000}}
- cluster: sh-a
  endpoints:
  - {address: 10.3.0.1, ports: {grpc: 9000}}
  - {address: 10.3.0.2, ports: {grpc: 9000}}
  - {address: 10.3.0.3, ports: {grpc: 9000}}
  - {address: 10.3.0.4, ports: {grpc: 9000}}
