# The registry doesn't answer, so its endpoints come after all live ones. A live source of hz-a names 10.1.0.2 too.
view: {region: hangzhou, center: hz-a}
service: orders
exports:
- cluster: hz-a
  source: legacy
  lost: true
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
  - {address: 10.1.0.2, ports: {grpc: 9000}}
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.2, ports: {grpc: 9000}}
- cluster: hz-b
  source: legacy
  lost: true
  endpoints:
  - {address: 10.2.0.1, ports: {grpc: 9000}}
- cluster: sh-a
  endpoints:
  - {address: 10.3.0.1, ports: {grpc: 9000}}
