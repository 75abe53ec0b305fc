# Callers get TLS, and servers their rules as routes. No gRPC call matches the rule for GET, and only one revoked workload is a caller.
view: {region: hangzhou, center: hz-a}
service: orders
policy:
  access:
    servers: [workload/orders, workload/cell/*]
    allow:
    - callers: [workload/checkout, workload/pod/*/shop/web]
    - {callers: [workload/audit/**], paths: [/orders], methods: [GET]}
    - {callers: [anyone], paths: [/grpc.health.v1.Health]}
revoked: [workload/pod/hz-a/shop/web, workload/mail]
exports:
- cluster: hz-a
  endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}]
