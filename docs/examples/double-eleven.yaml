# A sale that fits the estate of `make dev`. docs/guides/traffic/sale.md has the commands, and a shift for a large estate.
# An instance of assets carries 120 calls a second. Its search is shed before its other calls.
apiVersion: pentad.dev/v1alpha1
kind: ServicePolicy
metadata:
  name: assets
spec:
  service: assets
  capacity:
    callsPerInstance: 120
    warmUp: 10s
  routes:
  - match:
      path:
        prefix: /search
    importance: 3
---
# From the approval on, calls to assets move from hangzhou to the other regions. Everything goes back at the end.
apiVersion: pentad.dev/v1alpha1
kind: TrafficShift
metadata:
  name: double-eleven
spec:
  timeZone: Asia/Shanghai
  end: "2037-11-12T02:00"
  services:
  - name: assets
    peak: 600
    mix:
    - {importance: 1, percent: 60}
    - {importance: 3, percent: 25}
    - {importance: 4, percent: 15}
  weights: {hz-a: 10, hz-b: 10, sh-a: 25, sh-b: 25, sz-a: 30}
  ramp:
    stepPercent: 15
    hold: 15s
  checks:
  # The sample clients make few calls. This limit needs 16 calls in a center for a verdict, and 1 % would need 270.
  - maxErrorPercent: 15
