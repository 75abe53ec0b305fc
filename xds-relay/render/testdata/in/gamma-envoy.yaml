# An HTTPRoute takes the place of the policy's routes at one port. The timeout still comes from the policy.
view: {class: envoy, region: hangzhou, center: hz-a}
service: orders.shop
also: [next.shop]
policy:
  timeouts: {request: 1m}
  routes: [{fault: {percent: 100, status: 418}}]
exports:
- cluster: hz-a
  ports: [{name: http, number: 80, protocol: HTTP}]
  endpoints:
  - {address: 10.1.0.1, ports: {http: 8080}}
- cluster: hz-a
  service: next.shop
  ports: [{name: web, number: 8080, protocol: HTTP}]
  endpoints:
  - {address: 10.1.0.2, ports: {web: 8080}}
routes:
- namespace: shop
  name: orders
  parents: [{service: orders.shop, port: 80}]
  rules:
  - matches: [{exact: /search, method: GET, query: [{name: page, value: "[0-9]+", regex: true}]}, {exact: /search, headers: [{name: x-tester, value: "yes"}]}]
    backends: [{service: next.shop, port: 8080, weight: 1}]
    timeoutMs: 0
  - matches: [{exact: /split}]
    backends:
    - {service: orders.shop, port: 80, weight: 2}
    - {service: next.shop, port: 8080, weight: 1, requestHeaders: {set: [{name: x-set, value: next}]}}
    - {service: missing.shop, port: 80, weight: 1}
    - {service: next.shop, port: 8080, weight: 0}
  - matches: [{exact: /invalid}]
    backends: [{service: next.shop, port: 81, weight: 1}]
  - matches: [{exact: /headers}]
    backends: [{service: orders.shop, port: 80, weight: 1, responseHeaders: {add: [{name: x-backend, value: orders}]}}]
    requestHeaders: {set: [{name: x-set, value: "100% %REQ(x-add)%"}], add: [{name: x-add, value: b}], remove: [x-remove]}
    responseHeaders: {set: [{name: x-rule, value: headers}]}
  - matches: [{prefix: /strip}]
    backends: [{service: orders.shop, port: 80, weight: 1}]
    rewrite: {path: {value: /, prefix: true}}
  - matches: [{regex: "/full/.*"}]
    backends: [{service: orders.shop, port: 80, weight: 1}]
    rewrite: {hostname: orders.example, path: {value: /whole}}
  - matches: [{prefix: /old}]
    redirect: {scheme: https, status: 308, path: {value: /new, prefix: true}}
  - matches: [{exact: /away}]
    redirect: {hostname: shop.example, port: 8080, status: 302, path: {value: /start}}
  - matches: [{exact: /copied}]
    backends: [{service: orders.shop, port: 80, weight: 1}]
    mirrors: [{service: next.shop, port: 8080, perMillion: 1000000}, {service: missing.shop, port: 80, perMillion: 1000000}]
  - matches: [{exact: /hang, headers: [{name: x-limit, value: attempt}]}]
    backends: [{service: orders.shop, port: 80, weight: 1}]
    timeoutMs: 0
    attemptTimeoutMs: 50
  - matches: [{exact: /hang}]
    backends: [{service: orders.shop, port: 80, weight: 1}]
    timeoutMs: 50
  - matches: [{prefix: /, headers: [{name: x-tester, value: "yes"}]}]
    backends: [{service: orders.shop, port: 80, weight: 1}]
    rewrite: {path: {value: /test, prefix: true}}
