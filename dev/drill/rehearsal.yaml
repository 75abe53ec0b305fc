# The load test of `pentad drill --story sale`. The drill adds its gateways at the end.
name: rehearsal
services: [orders]
unguarded: [catalog] # the test only reads from it
checks: [{maxErrorPercent: 1}]
steps: {from: 26, to: 60, hold: 6s}
# No Envoy times the calls from orders to catalog. With this bound, catalog sheds marked calls before orders counts as slow.
good: {maxMeanLatency: 1s}
requests:
- host: orders.pentad.test
  grpc: pentad.sample.v1.Orders/PlaceOrder
  body: '{"user": "{key}", "item": "deal", "write": "test-{key}"}'
gateways:
