# Only Envoy sends copies.
view: {class: envoy, region: hangzhou, center: hz-a}
service: orders
policy:
  routes:
  - match: {path: {exact: /shop.Orders/Get}}
    mirror: {service: orders-next, percent: 100}
  - mirror: {lane: shadow, percent: 5}
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
  - {address: 10.1.0.2, ports: {grpc: 9000}, labels: {pentad.dev/lane: shadow}}
