# The own center has no ready endpoint, so MOSN gets the ready ones of its region, in one locality. Nothing spills to Shanghai.
view: {class: mosn, region: hangzhou, center: hz-a}
service: orders
policy: {timeouts: {request: 3s, connect: 1s}}
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}, state: Unhealthy}
- cluster: hz-b
  endpoints:
  - {address: 10.2.0.1, ports: {grpc: 9000}, weight: 100}
  - {address: 10.2.0.2, ports: {grpc: 9000}, weight: 400}
  - {address: 10.2.0.3, ports: {grpc: 9000}, weight: 500, state: Unhealthy}
- cluster: sh-a
  endpoints:
  - {address: 10.3.0.1, ports: {grpc: 9000}}
