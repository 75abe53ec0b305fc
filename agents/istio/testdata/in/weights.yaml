# Both ports have the same instances, so they share an entry. Left out are: UDP, what isn't ready, a lane, loopback, and a pod's second address.
spread: All
clusters:
  a1-k8s:
    service:
      ports: [{name: http, number: 80}, {name: grpc, number: 9000}, {name: dns, number: 53, transport: TRANSPORT_UDP}]
      details: {ipFamilies: [IP_FAMILY_IPV4, IP_FAMILY_IPV6]}
    slices:
    - portNames: [http, grpc, dns]
      endpoints:
      - {address: 10.1.0.1, ports: [8080, 9000, 53]}
      - {address: "fd00:1::1", ports: [8080, 9000, 53]}
      - {address: 10.1.0.2, ports: [8080, 9000, 53], state: ENDPOINT_STATE_DRAINING}
      - {address: 10.1.0.3, ports: [8080, 9000, 53], state: ENDPOINT_STATE_UNHEALTHY}
      - {address: 10.1.0.4, ports: [8080, 9000, 53], details: {labels: {pentad.dev/lane: blue}}}
      - {address: 127.0.0.1, ports: [8080, 9000, 53]}
  b1-vm:
    service: {ports: [{name: http, number: 80}, {name: grpc, number: 9000}]}
    slices:
    - portNames: [http, grpc]
      endpoints:
      - {address: 10.2.0.1, ports: [8081, 9001], weight: 1000}
      - {address: 10.2.0.1, ports: [8082, 9002], weight: 3000}
