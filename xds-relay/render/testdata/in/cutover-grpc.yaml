# 30 % of each center's calls go outside the registry, however many instances each side has. Both sources name 10.1.0.3, so it is outside.
# sh-a and sh-b keep their parts of the next priority, although sh-b has nothing outside.
view: {region: hangzhou, center: hz-a}
service: orders
cutovers: {legacy: 30}
exports:
- cluster: hz-a
  source: legacy
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
  - {address: 10.1.0.2, ports: {grpc: 9000}, weight: 3}
  - {address: 10.1.0.3, ports: {grpc: 9000}}
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.3, ports: {grpc: 9000}}
  - {address: 10.1.0.4, ports: {grpc: 9000}}
- cluster: sh-a
  source: legacy
  endpoints:
  - {address: 10.3.0.1, ports: {grpc: 9000}}
- cluster: sh-a
  endpoints:
  - {address: 10.3.0.2, ports: {grpc: 9000}}
- cluster: sh-b
  source: legacy
  endpoints:
  - {address: 10.4.0.1, ports: {grpc: 9000}}
  - {address: 10.4.0.2, ports: {grpc: 9000}}
