view: {region: hangzhou, center: hz-a}
service: orders
canaries: {hz-a: 5, hz-b: 100, sh-a: 5, sh-b: 100}
exports:
- cluster: hz-a # two pods of three get 5 %
  endpoints:
  - {address: 10.1.0.1, ports: {grpc: 9000}}
  - {address: 10.1.1.1, ports: {grpc: 9000}, labels: &canary {pentad.dev/track: canary, pentad.dev/application: shop}}
  - {address: 10.1.1.2, ports: {grpc: 9000}, labels: *canary}
- cluster: hz-a # a canary pod that has also registered itself stays a canary
  source: legacy
  endpoints:
  - {address: 10.1.1.1, ports: {grpc: 9000}}
- cluster: hz-b # the stable track is the next priority
  endpoints:
  - {address: 10.2.0.1, ports: {grpc: 9000}}
  - {address: 10.2.1.1, ports: {grpc: 9000}, labels: *canary}
- cluster: sh-a # the canary stands in
  endpoints:
  - {address: 10.3.0.1, ports: {grpc: 9000}, state: Unhealthy}
  - {address: 10.3.1.1, ports: {grpc: 9000}, labels: *canary}
- cluster: sh-b # the stable track stands in
  endpoints:
  - {address: 10.4.0.1, ports: {grpc: 9000}}
  - {address: 10.4.1.1, ports: {grpc: 9000}, labels: *canary, state: Unhealthy}
- cluster: sz-a # without a weight, a canary gets nothing
  endpoints:
  - {address: 10.5.1.1, ports: {grpc: 9000}, labels: *canary}
