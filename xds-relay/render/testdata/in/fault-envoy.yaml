# Only marked calls get the fault.
view: {class: envoy, region: hangzhou, center: hz-a}
service: orders
policy:
  routes:
  - match: {headers: [{name: x-chaos, exact: "1"}]}
    fault: {percent: 50, delay: 200ms, status: 503}
exports:
- cluster: hz-a
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
