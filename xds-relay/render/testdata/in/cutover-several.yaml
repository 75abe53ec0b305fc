# Each Registry keeps what its cutover leaves to it: 20 % and 50 %. The other instances get the rest.
view: {region: hangzhou, center: hz-a}
service: orders
cutovers: {legacy: 80, nacos: 50}
exports:
- cluster: hz-a
  source: legacy
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
- cluster: hz-a
  source: nacos
  endpoints:
  - {address: 10.1.0.2, ports: {grpc: 9000}}
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.3, ports: {grpc: 9000}}
