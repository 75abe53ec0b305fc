# The split chooses the version first. Only v1 has instances on both sides, so only its calls are divided.
view: {region: hangzhou, center: hz-a}
service: orders
cutovers: {legacy: 30}
policy:
  split: [{version: v1, weight: 90}, {version: v2, weight: 10}]
exports:
- cluster: hz-a
  source: legacy
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}, labels: {version: v1}}
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.2, ports: {grpc: 9000}, labels: {version: v1}}
  - {address: 10.1.0.3, ports: {grpc: 9000}, labels: {version: v2}}
