# A Consul that two centers share. Each cluster's agent imports the instances in its own network, and a service called orders in Consul
# becomes orders.shop. The agent of hz-a-vm also writes payments.shop into Consul, for callers that still read Consul themselves.
apiVersion: pentad.dev/v1alpha1
kind: Registry
metadata:
  name: consul-hangzhou
spec:
  type: Consul
  addresses: [consul.hangzhou.example.com:8501]
  tls: true
  credentials: consul # a name in the configuration of both agents
  names:
    template: "{name}.shop"
  import:
    clusters:
    - {name: hz-a-vm, networks: [10.1.0.0/16]}
    - {name: hz-b-vm, networks: [10.2.0.0/16]}
    labels: [version]
  export:
    cluster: hz-a-vm
    services: [payments.shop]
