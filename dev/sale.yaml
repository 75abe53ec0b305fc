# The estate of `pentad drill --story sale`. The center sz-b joins it during the drill.
trustDomain: pentad.test
regions:
- name: hangzhou
  centers: [{name: hz-a}, {name: hz-b}]
- name: shanghai
  centers: [{name: sh-a}, {name: sh-b}]
- name: shenzhen
  centers: [{name: sz-a}]
relays: 1

# The load of catalog moves by weights, and an autoscaler changes the number of its instances. Shards of orders move.
services:
- {name: catalog, instances: 1}
- {name: orders, instances: 1}
rate: 1
unitizations:
- name: users
  shards: 20
  header: x-user-id
  services: [orders]
  units:
  - {name: rz01, shards: [{from: 0, to: 19}], cells: [sh-a], store: orders-rz01}
stores:
- {name: orders-rz01, primary: sh-a, members: [sh-a, sz-a, hz-a]}
writes: 1
