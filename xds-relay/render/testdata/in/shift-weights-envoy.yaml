# The row for all other centers replaces the weights of the policy. No cluster in sz-a exports the service yet.
view: {class: envoy, region: hangzhou, center: hz-a}
service: orders
policy: {weights: {hz-a: 1}}
shift:
  services:
  - name: orders
    steered: true
    table: [{from: "*", to: {hz-a: 4995, sh-a: 5, sz-a: 5000}}, {from: sh-a, to: {sh-a: 10000}}]
exports:
- {cluster: hz-a, endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}, {address: 10.1.0.2, ports: {grpc: 9000}}]}
- {cluster: sh-a, endpoints: [{address: 10.3.0.1, ports: {grpc: 9000}}]}
