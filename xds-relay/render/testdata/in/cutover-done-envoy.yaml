# At 100 %, the registry's instances are the next priority, before another center. Those that were shut down cause no spill.
view: {class: envoy, region: hangzhou, center: hz-a}
service: orders
cutovers: {legacy: 100}
exports:
- cluster: hz-a
  source: legacy
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
  - {address: 10.1.0.2, ports: {grpc: 9000}, state: Unhealthy}
  - {address: 10.1.0.3, ports: {grpc: 9000}, state: Unhealthy}
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.4, ports: {grpc: 9000}}
- cluster: hz-b
  endpoints:
  - {address: 10.2.0.1, ports: {grpc: 9000}}
