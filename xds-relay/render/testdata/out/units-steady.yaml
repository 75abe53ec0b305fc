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
    load_balancing_weight: 1000000
    locality:
      region: hangzhou
      sub_zone: hz-a
      zone: hz-a
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz01.hz-b
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.2.0.1
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: hangzhou
      sub_zone: hz-b
      zone: hz-b
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz01.sh-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.31.0.1
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz03.sh-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.3.0.1
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz03.sh-b
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.4.0.1
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: shanghai
      sub_zone: sh-b
      zone: sh-b
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz03.sz-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.5.0.1
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: shenzhen
      sub_zone: sz-a
      zone: sz-a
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
  name: orders:grpc/rz03.sh-a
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
  name: orders:grpc/rz03.sh-b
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
  name: orders:grpc/rz03.sz-a
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  metadata:
    filter_metadata:
      pentad.dev:
        since: "7"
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
        timeout: 0s
    - match:
        headers:
        - exact_match: rz01.hz-b
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/rz01.hz-b
        timeout: 0s
    - match:
        headers:
        - exact_match: rz01.sh-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/rz01.sh-a
        timeout: 0s
    - match:
        headers:
        - exact_match: rz03.sh-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/rz03.sh-a
        timeout: 0s
    - match:
        headers:
        - exact_match: rz03.sh-b
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/rz03.sh-b
        timeout: 0s
    - match:
        headers:
        - exact_match: rz03.sz-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/rz03.sz-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "50"
        - exact_match: "50"
          invert_match: true
          name: x-pentad-shard
        prefix: ""
      route:
        cluster: orders:grpc/rz01.hz-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "100"
            start: "50"
        - exact_match: "100"
          invert_match: true
          name: x-pentad-shard
        prefix: ""
      route:
        cluster: orders:grpc/rz03.sh-a
        timeout: 0s
    - match:
        prefix: ""
      route:
        cluster: orders:grpc
        timeout: 0s
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            grpc_status: 9
            percentage:
              numerator: 100
- '@type': type.googleapis.com/envoy.config.listener.v3.Listener
  api_listener:
    api_listener:
      '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
      http_filters:
      - name: envoy.filters.http.fault
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
      - name: envoy.filters.http.router
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
      rds:
        config_source:
          ads: {}
          resource_api_version: V3
        route_config_name: orders:grpc
      stat_prefix: orders
  name: orders
- '@type': type.googleapis.com/envoy.config.listener.v3.Listener
  api_listener:
    api_listener:
      '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
      http_filters:
      - name: envoy.filters.http.fault
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
      - name: envoy.filters.http.router
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
      rds:
        config_source:
          ads: {}
          resource_api_version: V3
        route_config_name: orders:grpc
      stat_prefix: orders:9000
  name: orders:9000
