# MOSN needs IPv6 addresses in brackets. A name that doesn't exist refuses calls.
view: {class: mosn, region: hangzhou, center: hz-a}
service: orders
exports:
- cluster: hz-a
  endpoints:
  - {address: "fd00::1", ports: {grpc: 9000}}
onDemand:
- {type: type.googleapis.com/envoy.config.route.v3.RouteConfiguration, name: "nosuch:grpc"}
