resources:
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: next.shop:grpc
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 9000
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.2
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
  cluster_name: next.shop:grpc|@hz-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 9000
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.2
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
  cluster_name: next.shop:grpc|@sh-a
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
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.2
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: hangzhou
      sub_zone: hz-a
      zone: hz-a
    priority: 1
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: next.shop:grpc|shed=1
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 9000
    load_balancing_weight: 1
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
    load_balancing_weight: 1
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
    priority: 1
  policy:
    drop_overloads:
    - category: importance-1
      drop_percentage:
        numerator: 100
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: next.shop:grpc|shed=2
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 9000
    load_balancing_weight: 1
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
    load_balancing_weight: 1
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
    priority: 1
  policy:
    drop_overloads:
    - category: importance-2
      drop_percentage:
        numerator: 100
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: next.shop:grpc|shed=3
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 9000
    load_balancing_weight: 1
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
    load_balancing_weight: 1
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
    priority: 1
  policy:
    drop_overloads:
    - category: importance-3
      drop_percentage:
        numerator: 100
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: next.shop:grpc|shed=4
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 9000
    load_balancing_weight: 1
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
    load_balancing_weight: 1
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
    priority: 1
  policy:
    drop_overloads:
    - category: importance-4
      drop_percentage:
        numerator: 100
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
  name: next.shop:grpc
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
  name: next.shop:grpc|@hz-a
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
  name: next.shop:grpc|@sh-a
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
  name: next.shop:grpc|shed=1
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
  name: next.shop:grpc|shed=2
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
  name: next.shop:grpc|shed=3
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
  name: next.shop:grpc|shed=4
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: next.shop:grpc
  virtual_hosts:
  - domains:
    - '*'
    name: next.shop:grpc
    routes:
    - match:
        path: /pentad.None/None
      route:
        weighted_clusters:
          clusters:
          - name: next.shop:grpc
            weight: 1
          - name: next.shop:grpc|@hz-a
            weight: 1
          - name: next.shop:grpc|@sh-a
            weight: 1
          - name: next.shop:grpc|shed=1
            weight: 1
          - name: next.shop:grpc|shed=2
            weight: 1
          - name: next.shop:grpc|shed=3
            weight: 1
          - name: next.shop:grpc|shed=4
            weight: 1
          total_weight: 7
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            grpc_status: 9
            percentage:
              numerator: 100
    - match:
        prefix: /grpc.health.v1.Health/
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: next.shop:grpc|@hz-a
            weight: 9990
          - name: next.shop:grpc|@sh-a
            weight: 10
          total_weight: 10000
    - match:
        prefix: ""
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: next.shop:grpc|@hz-a
            weight: 499500
          - name: next.shop:grpc|@sh-a
            weight: 500
          - name: next.shop:grpc|shed=4
            weight: 500000
          total_weight: 1000000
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
        route_config_name: next.shop:grpc
      stat_prefix: next.shop
  name: next.shop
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
        route_config_name: next.shop:grpc
      stat_prefix: next.shop:9000
  name: next.shop:9000
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders.shop:grpc
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.3
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: hangzhou
      sub_zone: hz-a
      zone: hz-a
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
  name: orders.shop:grpc
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: orders.shop:grpc
  virtual_hosts:
  - domains:
    - '*'
    name: orders.shop:grpc
    routes:
    - match:
        path: /pentad.None/None
      route:
        weighted_clusters:
          clusters:
          - name: next.shop:grpc
            weight: 1
          - name: next.shop:grpc|@hz-a
            weight: 1
          - name: next.shop:grpc|@sh-a
            weight: 1
          - name: next.shop:grpc|shed=1
            weight: 1
          - name: next.shop:grpc|shed=2
            weight: 1
          - name: next.shop:grpc|shed=3
            weight: 1
          - name: next.shop:grpc|shed=4
            weight: 1
          total_weight: 7
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            grpc_status: 9
            percentage:
              numerator: 100
    - match:
        prefix: /grpc.health.v1.Health/
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: next.shop:grpc|@hz-a
            weight: 9990
          - name: next.shop:grpc|@sh-a
            weight: 10
          - name: orders.shop:grpc
            weight: 10000
          total_weight: 20000
    - match:
        prefix: ""
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: next.shop:grpc|@hz-a
            weight: 249750
          - name: next.shop:grpc|@sh-a
            weight: 250
          - name: orders.shop:grpc
            weight: 500000
          - name: next.shop:grpc|shed=4
            weight: 250000
          total_weight: 1000000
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
        route_config_name: orders.shop:grpc
      stat_prefix: orders.shop
  name: orders.shop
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
        route_config_name: orders.shop:grpc
      stat_prefix: orders.shop:9000
  name: orders.shop:9000
