# gRPC clients get one leg with TLS and one without. The gateways are in the first tier with a ready endpoint, so their leg comes first.
view: {region: hangzhou, center: hz-a}
service: orders
clusters:
  hz-b: {center: hz-b, network: cloud, gateways: [{address: 10.9.0.1, port: 15080}], gatewayTLS: {mode: Require, identity: workload/gateway-hz-b}}
exports:
- {cluster: hz-a, endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}, state: Unhealthy}]}
- {cluster: hz-b, endpoints: [{address: 10.2.0.1, ports: {grpc: 9000}}]}
- {cluster: sh-a, endpoints: [{address: 10.3.0.1, ports: {grpc: 9000}}]}
