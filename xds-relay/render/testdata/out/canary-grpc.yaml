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
    load_balancing_weight: 950000
    locality:
      region: hangzhou
      sub_zone: hz-a
      zone: hz-a
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.1.1
            port_value: 9000
    - endpoint:
        address:
          socket_address:
            address: 10.1.1.2
            port_value: 9000
    load_balancing_weight: 50000
    locality:
      region: hangzhou
      sub_zone: hz-a/canary:shop
      zone: hz-a
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.2.1.1
            port_value: 9000
    load_balancing_weight: 1000000
    locality:
      region: hangzhou
      sub_zone: hz-b/canary:shop
      zone: hz-b
    priority: 1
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
    priority: 2
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.3.1.1
            port_value: 9000
    load_balancing_weight: 500000
    locality:
      region: shanghai
      sub_zone: sh-a/canary:shop
      zone: sh-a
    priority: 3
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.4.0.1
            port_value: 9000
    load_balancing_weight: 500000
    locality:
      region: shanghai
      sub_zone: sh-b
      zone: sh-b
    priority: 3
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
        timeout: 0s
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
