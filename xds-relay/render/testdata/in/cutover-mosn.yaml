# MOSN has weights of endpoints only. 2 % are a weight of 3 beside 128, so one of the four new instances is left out.
view: {class: mosn, region: hangzhou, center: hz-a}
service: orders
cutovers: {legacy: 2}
exports:
- cluster: hz-a
  source: legacy
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.2, ports: {grpc: 9000}}
  - {address: 10.1.0.3, ports: {grpc: 9000}}
  - {address: 10.1.0.4, ports: {grpc: 9000}}
  - {address: 10.1.0.5, ports: {grpc: 9000}}
