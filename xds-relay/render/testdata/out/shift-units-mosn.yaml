resources:
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz01.hz-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 9000
      load_balancing_weight: 128
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz01.hz-b
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.2.0.1
            port_value: 9000
      load_balancing_weight: 128
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz01.sh-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.3.0.1
            port_value: 9000
      load_balancing_weight: 128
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
  name: orders:grpc
  type: EDS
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
  name: orders:grpc/rz01.hz-a
  type: EDS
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
  name: orders:grpc/rz01.hz-b
  type: EDS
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
  name: orders:grpc/rz01.sh-a
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  metadata:
    filter_metadata:
      pentad.dev:
        since: "8"
  name: orders:grpc
  virtual_hosts:
  - domains:
    - '*'
    name: orders:grpc
    routes:
    - match:
        headers:
        - exact_match: rz01.hz-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: rz01.hz-b
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/rz01.hz-b
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: rz01.sh-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/rz01.sh-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|[1-4]\d)$
        prefix: ""
      route:
        cluster: orders:grpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - direct_response:
        status: 409
      match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[5-9]\d)$
        prefix: ""
    - direct_response:
        status: 409
      match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|[1-9]\d)$
        prefix: ""
    - direct_response:
        status: 400
      match:
        prefix: ""
