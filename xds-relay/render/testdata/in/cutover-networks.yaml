# Callers in another network see both sides as one locality, with the gateway.
view: {region: hangzhou, center: hz-a}
service: orders
cutovers: {legacy: 30}
clusters:
  sh-a: {center: sh-a, network: cloud, gateways: [{address: 10.9.0.1, port: 15080}]}
exports:
- cluster: sh-a
  source: legacy
  endpoints:
  - {address: 10.3.0.1, ports: {grpc: 9000}}
- cluster: sh-a
  endpoints:
  - {address: 10.3.0.2, ports: {grpc: 9000}}
