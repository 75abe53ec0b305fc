resources:
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 9000
      load_balancing_weight: 128
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.2
            port_value: 9000
      load_balancing_weight: 1
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.3
            port_value: 9000
      load_balancing_weight: 1
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.5
            port_value: 9000
      load_balancing_weight: 1
- '@type': type.googleapis.com/envoy.config.cluster.v3.Cluster
  circuit_breakers:
    thresholds:
    - max_connections: 2147483647
      max_pending_requests: 2147483647
      max_requests: 2147483647
  common_lb_config:
    locality_weighted_lb_config: {}
  connect_timeout: 2s
  eds_cluster_config:
    eds_config:
      ads: {}
      resource_api_version: V3
  lb_policy: LEAST_REQUEST
  name: orders:grpc
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: orders:grpc
  virtual_hosts:
  - domains:
    - '*'
    name: orders:grpc
    routes:
    - match:
        prefix: ""
      route:
        cluster: orders:grpc
        retry_policy:
          num_retries: 7
        timeout: 86400s
