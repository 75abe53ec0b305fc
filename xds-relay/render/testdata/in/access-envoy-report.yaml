# With the mode Report, the rules only count and log. Callers leave out sh-a, which they would reach through a network gateway.
view: {class: envoy, region: hangzhou, center: hz-a}
service: orders
policy: {access: {mode: Report, allow: [{callers: [workload/checkout]}]}}
clusters:
  sh-a: {center: sh-a, network: cloud, gateways: [{address: 10.9.0.1, port: 15080}]}
exports:
- cluster: hz-a
  endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}]
- cluster: sh-a
  endpoints: [{address: 10.3.0.1, ports: {grpc: 9000}}]
