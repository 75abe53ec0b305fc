resources:
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders.shop:http
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 8080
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
  name: orders.shop:http
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: orders.shop:http
  virtual_hosts:
  - domains:
    - '*'
    name: orders.shop:http
    routes:
    - match:
        headers:
        - exact_match: "yes"
          name: x-tester
        path: /search
      route:
        cluster: next.shop:web
        timeout: 0s
    - match:
        path: /split
      route:
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        timeout: 60s
        weighted_clusters:
          clusters:
          - name: orders.shop:http
            weight: 20000
          - name: next.shop:web
            weight: 10000
          - name: absent
            typed_per_filter_config:
              envoy.filters.http.fault:
                '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
                abort:
                  http_status: 503
                  percentage:
                    numerator: 100
            weight: 10000
          total_weight: 40000
    - match:
        path: /invalid
      route:
        cluster: absent
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            http_status: 503
            percentage:
              numerator: 100
    - match:
        path: /headers
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        timeout: 60s
    - match:
        path: /strip
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        timeout: 60s
    - match:
        prefix: /strip/
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        timeout: 60s
    - match:
        safe_regex:
          regex: /full/.*
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        timeout: 60s
    - match:
        path: /old
      route:
        cluster: absent
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            http_status: 503
            percentage:
              numerator: 100
    - match:
        prefix: /old/
      route:
        cluster: absent
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            http_status: 503
            percentage:
              numerator: 100
    - match:
        path: /away
      route:
        cluster: absent
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            http_status: 503
            percentage:
              numerator: 100
    - match:
        path: /copied
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        timeout: 60s
    - match:
        headers:
        - exact_match: attempt
          name: x-limit
        path: /hang
      route:
        cluster: orders.shop:http
        timeout: 0s
    - match:
        path: /hang
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 0.050s
          max_stream_duration: 0.050s
        timeout: 0.050s
    - match:
        headers:
        - exact_match: "yes"
          name: x-tester
        prefix: ""
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        timeout: 60s
    - match:
        prefix: ""
      route:
        cluster: absent
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            http_status: 404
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
        route_config_name: orders.shop:http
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
        route_config_name: orders.shop:http
      stat_prefix: orders.shop:80
  name: orders.shop:80
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: next.shop:web
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.2
            port_value: 8080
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
  name: next.shop:web
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: next.shop:web
  virtual_hosts:
  - domains:
    - '*'
    name: next.shop:web
    routes:
    - match:
        prefix: ""
      route:
        cluster: next.shop:web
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
        route_config_name: next.shop:web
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
        route_config_name: next.shop:web
      stat_prefix: next.shop:8080
  name: next.shop:8080
