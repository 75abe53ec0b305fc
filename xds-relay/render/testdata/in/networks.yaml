# Clusters in other networks keep their place in the failover order, and the weight of their ready endpoints. sh-a uses an address of
# hz-a for another machine. hz-b has no gateways, sz-a has nothing ready, and the port db can't cross.
view: {region: hangzhou, center: hz-a}
service: orders
clusters:
  hz-b: {center: hz-b, network: office}
  sh-a: {center: sh-a, network: cloud, gateways: [{address: 10.9.0.1, port: 15080}, {address: 10.9.0.2, port: 15080}]}
  sz-a: {center: sz-a, network: cloud, gateways: [{address: 10.9.0.3, port: 15080}]}
exports:
- cluster: hz-a
  endpoints: [{address: 10.1.0.1, ports: {grpc: 9000}}]
- cluster: hz-b
  endpoints: [{address: 10.2.0.1, ports: {grpc: 9000}}]
- cluster: sh-a
  ports: [{name: grpc, number: 9000, protocol: GRPC}, {name: db, number: 5432, protocol: TCP}]
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000, db: 5432}}
  - {address: 10.1.0.2, ports: {grpc: 9000, db: 5432}, weight: 2}
  - {address: 10.1.0.3, ports: {grpc: 9000, db: 5432}, weight: 3}
- cluster: sh-b
  endpoints: [{address: 10.4.0.1, ports: {grpc: 9000}}]
- cluster: sz-a
  endpoints: [{address: 10.5.0.1, ports: {grpc: 9000}, state: Unhealthy}]
