# A gateway gets only the public port. The front computes the shard, and a guard's refusal may change the cluster.
view: {class: gateway, region: hangzhou, center: hz-a}
service: orders
policy:
  gateway: {hosts: [shop.example.com], paths: [/orders, /api/orders], port: http}
exports:
- cluster: hz-a
  unit: rz01
  ports: [{name: admin, number: 9000, protocol: HTTP}, {name: http, number: 80, protocol: HTTP}]
  endpoints:
  - {address: 10.1.0.1, ports: {admin: 9000, http: 8080}}
unitizations:
  users:
    shards: 100
    key: {header: x-user-id, function: LastDigits, skipDigits: 1}
    keySources: [{cookie: uid}, {query: uid}, {path: "/api/*/Users/{key}"}, {claim: sub}]
    overrides: [{key: "42", shard: 7}, {key: "\"]=1} --\\\n张", shard: 8}]
    units:
    - name: rz01
      cells: [{center: hz-a}]
    services:
    - name: orders
ownership:
  users:
    epoch: "8"
    ranges:
    - {from: 0, to: 99, unit: rz01, cells: [rz01.hz-a], state: Open, since: "8"}
onDemand:
- {Type: type.googleapis.com/envoy.config.listener.v3.Listener, Name: "gateway/0.0.0.0:8443?tls=./public.json&jwks=https://login.example.com/keys"}
