# http stays in the own center, only another region serves admin, and nothing serves debug: three entries with one host and address.
spread: Nearest
clusters:
  a1-k8s:
    service: {ports: [{name: http, number: 80}]}
    slices:
    - {portNames: [http], endpoints: [{address: 10.1.0.1, ports: [8080]}]}
  b1-vm:
    service: {ports: [{name: http, number: 80}, {name: admin, number: 9000}, {name: debug, number: 6060}]}
    slices:
    - {portNames: [http, admin], endpoints: [{address: 10.2.0.1, ports: [8080, 9000]}]}
