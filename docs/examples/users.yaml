# Users on four units of 25 shards, by the last two digits of their id in header x-user-id. Each unit runs in both centers
# of a region, and stands by in another region. Apply stores.yaml first.
apiVersion: pentad.dev/v1alpha1
kind: Unitization
metadata:
  name: users
spec:
  shards: 100
  key:
    header: x-user-id
    function: LastDigits
  isolation: Stop
  guard: true
  permit:
    duration: 5s
  services:
  - name: orders.shop # the Service orders in the namespace shop
    reads:
    - /pentad.sample.v1.Orders/GetOrder
    - /pentad.sample.v1.Orders/ListOrders
  units:
  - name: rz01
    store: orders-rz01
    shards:
    - from: 0
      to: 24
    cells:
    - center: hz-a
    - center: hz-b
    - center: sh-a
      standby: true
  - name: rz02
    store: orders-rz02
    shards:
    - from: 25
      to: 49
    cells:
    - center: hz-a
    - center: hz-b
    - center: sz-a
      standby: true
  - name: rz03
    store: orders-rz03
    shards:
    - from: 50
      to: 74
    cells:
    - center: sh-a
    - center: sh-b
    - center: sz-a
      standby: true
  - name: rz04
    store: orders-rz04
    shards:
    - from: 75
      to: 99
    cells:
    - center: sh-a
    - center: sh-b
    - center: hz-b
      standby: true
