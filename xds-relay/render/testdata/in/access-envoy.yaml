# Callers get TLS, and the Envoy in front of an instance a filter. That of a service without rules refuses every call.
view: {class: envoy, region: hangzhou, center: hz-a}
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
onDemand: [{type: type.googleapis.com/envoy.config.core.v3.TypedExtensionConfig, name: access/stock}]
