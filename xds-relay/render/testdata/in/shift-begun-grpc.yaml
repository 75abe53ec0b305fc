# A shift without a table changes no call. Its clusters exist, and a route names them. The service has no policy.
view: {region: hangzhou, center: hz-a}
service: orders
shift: {services: [{name: orders, steered: true}]}
exports:
- {cluster: hz-a, endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}, {address: 10.1.0.2, ports: {grpc: 9000}}]}
- {cluster: sh-a, endpoints: [{address: 10.3.0.1, ports: {grpc: 9000}}]}
