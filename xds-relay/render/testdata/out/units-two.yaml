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
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz01.sh-a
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
        - name: x-pentad-shard
          range_match:
            end: "100"
        - exact_match: "100"
          invert_match: true
          name: x-pentad-shard
        prefix: ""
      route:
        cluster: orders:grpc/rz01.hz-a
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
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: shops:grpc
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: shops:grpc/mz01.hz-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.6.0.1
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: hangzhou
      sub_zone: hz-a
      zone: hz-a
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: shops:grpc/mz02.sz-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.7.0.1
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
  name: shops:grpc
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
  name: shops:grpc/mz01.hz-a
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
  name: shops:grpc/mz02.sz-a
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  metadata:
    filter_metadata:
      pentad.dev:
        since: "8"
  name: shops:grpc
  virtual_hosts:
  - domains:
    - '*'
    name: shops:grpc
    routes:
    - match:
        headers:
        - exact_match: mz01.hz-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: shops:grpc/mz01.hz-a
        timeout: 0s
    - match:
        headers:
        - exact_match: mz02.sz-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: shops:grpc/mz02.sz-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "5"
        - exact_match: "5"
          invert_match: true
          name: x-pentad-shard
        prefix: ""
      route:
        cluster: shops:grpc/mz01.hz-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "10"
            start: "5"
        - exact_match: "10"
          invert_match: true
          name: x-pentad-shard
        prefix: ""
      route:
        cluster: shops:grpc/mz02.sz-a
        timeout: 0s
    - match:
        prefix: ""
      route:
        cluster: shops:grpc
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
        route_config_name: shops:grpc
      stat_prefix: shops
  name: shops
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
        route_config_name: shops:grpc
      stat_prefix: shops:9000
  name: shops:9000
