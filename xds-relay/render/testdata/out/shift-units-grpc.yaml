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
            address: 10.3.0.1
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|shed=1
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
            address: 10.2.0.1
            port_value: 9000
    load_balancing_weight: 1
    locality:
      region: hangzhou
      sub_zone: hz-b
      zone: hz-b
    priority: 1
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
    priority: 2
  policy:
    drop_overloads:
    - category: importance-1
      drop_percentage:
        numerator: 100
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|shed=2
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
            address: 10.2.0.1
            port_value: 9000
    load_balancing_weight: 1
    locality:
      region: hangzhou
      sub_zone: hz-b
      zone: hz-b
    priority: 1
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
    priority: 2
  policy:
    drop_overloads:
    - category: importance-2
      drop_percentage:
        numerator: 100
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|shed=3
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
            address: 10.2.0.1
            port_value: 9000
    load_balancing_weight: 1
    locality:
      region: hangzhou
      sub_zone: hz-b
      zone: hz-b
    priority: 1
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
    priority: 2
  policy:
    drop_overloads:
    - category: importance-3
      drop_percentage:
        numerator: 100
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|shed=4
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
            address: 10.2.0.1
            port_value: 9000
    load_balancing_weight: 1
    locality:
      region: hangzhou
      sub_zone: hz-b
      zone: hz-b
    priority: 1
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
    priority: 2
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
  name: orders:grpc|shed=1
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
  name: orders:grpc|shed=2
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
  name: orders:grpc|shed=3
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
  name: orders:grpc|shed=4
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
        path: /pentad.None/None
      route:
        weighted_clusters:
          clusters:
          - name: orders:grpc/rz01.hz-a
            weight: 1
          - name: orders:grpc/rz01.hz-b
            weight: 1
          - name: orders:grpc/rz01.sh-a
            weight: 1
          - name: orders:grpc|shed=1
            weight: 1
          - name: orders:grpc|shed=2
            weight: 1
          - name: orders:grpc|shed=3
            weight: 1
          - name: orders:grpc|shed=4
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
        headers:
        - exact_match: rz01.hz-a
          name: x-pentad-cell
        prefix: /grpc.health.v1.Health/
      route:
        cluster: orders:grpc/rz01.hz-a
        timeout: 0s
    - match:
        headers:
        - exact_match: rz01.hz-a
          name: x-pentad-cell
        - exact_match: "4"
          name: x-pentad-importance
        prefix: ""
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders:grpc/rz01.hz-a
            weight: 750000
          - name: orders:grpc|shed=4
            weight: 250000
          total_weight: 1000000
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
        prefix: /grpc.health.v1.Health/
      route:
        cluster: orders:grpc/rz01.hz-b
        timeout: 0s
    - match:
        headers:
        - exact_match: rz01.hz-b
          name: x-pentad-cell
        - exact_match: "4"
          name: x-pentad-importance
        prefix: ""
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders:grpc/rz01.hz-b
            weight: 750000
          - name: orders:grpc|shed=4
            weight: 250000
          total_weight: 1000000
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
        prefix: /grpc.health.v1.Health/
      route:
        cluster: orders:grpc/rz01.sh-a
        timeout: 0s
    - match:
        headers:
        - exact_match: rz01.sh-a
          name: x-pentad-cell
        - exact_match: "4"
          name: x-pentad-importance
        prefix: ""
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders:grpc/rz01.sh-a
            weight: 750000
          - name: orders:grpc|shed=4
            weight: 250000
          total_weight: 1000000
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
            end: "50"
        - exact_match: "50"
          invert_match: true
          name: x-pentad-shard
        prefix: /grpc.health.v1.Health/
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders:grpc/rz01.hz-a
            weight: 100
          - name: orders:grpc/rz01.hz-b
            weight: 3000
          total_weight: 3100
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "50"
        - exact_match: "50"
          invert_match: true
          name: x-pentad-shard
        - exact_match: "4"
          name: x-pentad-importance
        prefix: ""
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders:grpc/rz01.hz-a
            weight: 24194
          - name: orders:grpc/rz01.hz-b
            weight: 725806
          - name: orders:grpc|shed=4
            weight: 249999
          total_weight: 999999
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
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders:grpc/rz01.hz-a
            weight: 100
          - name: orders:grpc/rz01.hz-b
            weight: 3000
          total_weight: 3100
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
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders:grpc/rz01.hz-a
            weight: 100
          - name: orders:grpc/rz01.hz-b
            weight: 3000
          total_weight: 3100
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
