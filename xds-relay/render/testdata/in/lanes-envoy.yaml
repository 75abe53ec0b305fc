# A lane needs no policy. Its instance is not among the usual ones, wherever it is.
view: {class: envoy, region: hangzhou, center: hz-a}
service: orders
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
- cluster: sh-a
  endpoints:
  - {address: 10.3.0.1, ports: {grpc: 9000}, labels: {pentad.dev/lane: blue}}
