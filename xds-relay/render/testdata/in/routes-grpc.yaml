# The first route that matches applies. gRPC calls have no query, and only the method POST.
view: {region: hangzhou, center: hz-a}
service: orders
policy:
  timeouts: {request: 2s}
  split: [{version: v1}]
  routes:
  - match: {headers: [{name: x-user-id, regex: "[0-9]*7"}, {name: x-app, prefix: ios}, {name: x-beta}]}
    split: [{version: v2}]
  - match: {path: {prefix: /shop.Reports}}
    timeout: 1m
  - match: {methods: [GET], query: [{name: preview, exact: "1"}]}
    split: [{labels: {track: beta}}]
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}, labels: {version: v1}}
  - {address: 10.1.0.2, ports: {grpc: 9000}, labels: {app.kubernetes.io/version: v2, track: beta}}
