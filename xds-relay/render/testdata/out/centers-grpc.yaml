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
    load_balancing_weight: 1000000
    locality:
      region: hangzhou
      sub_zone: hz-a
      zone: hz-a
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
    priority: 1
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|@hz-a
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
    priority: 1
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|@sh-a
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
    priority: 1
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
  name: orders:grpc|@hz-a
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
  name: orders:grpc|@sh-a
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: orders:grpc
  virtual_hosts:
  - domains:
    - '*'
    name: orders:grpc
    routes:
    - match:
        path: /pentad.None/None
      route:
        weighted_clusters:
          clusters:
          - name: orders:grpc
            weight: 1
          - name: orders:grpc|@hz-a
            weight: 1
          - name: orders:grpc|@sh-a
            weight: 1
          total_weight: 3
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            grpc_status: 9
            percentage:
              numerator: 100
    - match:
        prefix: ""
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders:grpc|@hz-a
            weight: 3000
          - name: orders:grpc|@sh-a
            weight: 7000
          total_weight: 10000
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
