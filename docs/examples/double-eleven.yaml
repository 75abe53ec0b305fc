# An instance of catalog carries 120 calls a second. Its search is shed before its other calls.
apiVersion: pentad.dev/v1alpha1
kind: ServicePolicy
metadata:
  name: catalog
spec:
  service: catalog
  capacity:
    callsPerInstance: 120
    warmUp: 1m0s
  routes:
  - match:
      path:
        prefix: /search
    importance: 3
---
# For a sale, 30 % of the calls to catalog go to shenzhen, 5 % in each step. Everything goes back at the end.
apiVersion: pentad.dev/v1alpha1
kind: TrafficShift
metadata:
  name: double-eleven
spec:
  timeZone: Asia/Shanghai
  start: "2037-11-10T20:00"
  end: "2037-11-12T02:00"
  services:
  - name: catalog
    peak: 90000
    mix:
    - {importance: 1, percent: 60}
    - {importance: 3, percent: 25}
    - {importance: 4, percent: 15}
  weights: {hz-a: 10, hz-b: 10, sh-a: 25, sh-b: 25, sz-a: 30}
  ramp:
    stepPercent: 5
    hold: 5m0s
  checks:
  - maxErrorPercent: 1
  - query: sum(rate(paid_total[1m])) / sum(rate(orders_total[1m]))
    min: 0.98
