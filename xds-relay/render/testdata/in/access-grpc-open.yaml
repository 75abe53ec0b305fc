# With the mode Open, no side has TLS, and the server's routes switch its filter off.
view: {region: hangzhou, center: hz-a}
service: orders
policy: {access: {mode: Open, allow: [{callers: [workload/checkout]}]}}
exports:
- cluster: hz-a
  endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}]
