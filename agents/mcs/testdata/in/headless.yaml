# A headless service with both families of addresses, a port without a name, and what its export says beside the ports.
clusters:
  b1-k8s:
    service:
      ports: [{name: tcp-5432, number: 5432, appProtocol: postgres}]
      details:
        headless: true
        affinitySeconds: 10
        ipFamilies: [IP_FAMILY_IPV4, IP_FAMILY_IPV6]
        internalTrafficPolicy: INTERNAL_TRAFFIC_POLICY_LOCAL
        trafficDistribution: PreferClose
        labels: {team: shop}
        annotations: {contact: shop@example.com}
    slices:
    - portNames: [tcp-5432]
      endpoints:
      - {address: 10.1.0.1, ports: [5432], details: {hostname: orders-0}}
      - {address: 10.1.0.2, ports: [5432], details: {hostname: orders-1}}
      - {address: 10.1.0.3, ports: [5432], details: {hostname: orders-2, labels: {pentad.dev/lane: blue}}} # a lane is left out
    - {portNames: [tcp-5432], endpoints: [{address: "fd00:1::1", ports: [5432], details: {hostname: orders-0}}]}
