resources:
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/cz-hangzhou.hz-a
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/cz-hangzhou.hz-b
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/cz-shanghai.sh-a
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/gz.hz-b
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
      sub_zone: hz-b
      zone: hz-b
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/gz.sh-b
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
  name: orders:grpc/cz-hangzhou.hz-a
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
  name: orders:grpc/cz-hangzhou.hz-b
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
  name: orders:grpc/cz-shanghai.sh-a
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
  name: orders:grpc/gz.hz-b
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
  name: orders:grpc/gz.sh-b
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  metadata:
    filter_metadata:
      pentad.dev:
        since: "3"
  name: orders:grpc
  virtual_hosts:
  - domains:
    - '*'
    name: orders:grpc
    routes:
    - match:
        headers:
        - exact_match: cz-hangzhou.hz-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/cz-hangzhou.hz-a
        timeout: 0s
    - match:
        headers:
        - exact_match: cz-hangzhou.hz-b
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/cz-hangzhou.hz-b
        timeout: 0s
    - match:
        headers:
        - exact_match: cz-shanghai.sh-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/cz-shanghai.sh-a
        timeout: 0s
    - match:
        headers:
        - exact_match: gz.hz-b
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/gz.hz-b
        timeout: 0s
    - match:
        headers:
        - exact_match: gz.sh-b
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:grpc/gz.sh-b
        timeout: 0s
    - match:
        prefix: ""
      route:
        cluster: orders:grpc/gz.hz-b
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
