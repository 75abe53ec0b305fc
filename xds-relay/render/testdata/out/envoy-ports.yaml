resources:
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders.shop:grpc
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
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.3.0.1
            port_value: 8080
    load_balancing_weight: 1000000
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
    priority: 1
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders.shop:db
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 5432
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
            port_value: 5432
    load_balancing_weight: 1000000
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
    priority: 1
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders.shop:any
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 8000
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
            port_value: 8000
    load_balancing_weight: 1000000
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
    priority: 1
- '@type': type.googleapis.com/envoy.config.cluster.v3.Cluster
  circuit_breakers:
    thresholds:
    - max_connections: 2147483647
      max_pending_requests: 2147483647
      max_requests: 2147483647
      max_retries: 2147483647
  common_lb_config:
    locality_weighted_lb_config: {}
  connect_timeout: 2s
  eds_cluster_config:
    eds_config:
      ads: {}
      resource_api_version: V3
  name: orders.shop:grpc
  outlier_detection:
    base_ejection_time: 5s
    consecutive_local_origin_failure: 2
    enforcing_consecutive_5xx: 0
    enforcing_consecutive_gateway_failure: 0
    enforcing_consecutive_local_origin_failure: 100
    enforcing_local_origin_success_rate: 0
    enforcing_success_rate: 0
    interval: 1s
    max_ejection_percent: 100
    max_ejection_time: 30s
    split_external_local_origin_errors: true
  type: EDS
  typed_extension_protocol_options:
    envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
      '@type': type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
      common_http_protocol_options:
        max_headers_count: 1100
      explicit_http_config:
        http2_protocol_options: {}
  upstream_connection_options:
    tcp_keepalive:
      keepalive_interval: 5
      keepalive_probes: 3
      keepalive_time: 10
- '@type': type.googleapis.com/envoy.config.cluster.v3.Cluster
  circuit_breakers:
    thresholds:
    - max_connections: 2147483647
      max_pending_requests: 2147483647
      max_requests: 2147483647
      max_retries: 2147483647
  common_lb_config:
    locality_weighted_lb_config: {}
  connect_timeout: 2s
  eds_cluster_config:
    eds_config:
      ads: {}
      resource_api_version: V3
  name: orders.shop:http
  outlier_detection:
    base_ejection_time: 5s
    consecutive_local_origin_failure: 2
    enforcing_consecutive_5xx: 0
    enforcing_consecutive_gateway_failure: 0
    enforcing_consecutive_local_origin_failure: 100
    enforcing_local_origin_success_rate: 0
    enforcing_success_rate: 0
    interval: 1s
    max_ejection_percent: 100
    max_ejection_time: 30s
    split_external_local_origin_errors: true
  type: EDS
  typed_extension_protocol_options:
    envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
      '@type': type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
      common_http_protocol_options:
        idle_timeout: 4s
        max_headers_count: 1100
      explicit_http_config:
        http_protocol_options: {}
  upstream_connection_options:
    tcp_keepalive:
      keepalive_interval: 5
      keepalive_probes: 3
      keepalive_time: 10
- '@type': type.googleapis.com/envoy.config.cluster.v3.Cluster
  circuit_breakers:
    thresholds:
    - max_connections: 2147483647
      max_pending_requests: 2147483647
      max_requests: 2147483647
      max_retries: 2147483647
  common_lb_config:
    locality_weighted_lb_config: {}
  connect_timeout: 2s
  eds_cluster_config:
    eds_config:
      ads: {}
      resource_api_version: V3
  name: orders.shop:db
  outlier_detection:
    base_ejection_time: 5s
    consecutive_local_origin_failure: 2
    enforcing_consecutive_5xx: 0
    enforcing_consecutive_gateway_failure: 0
    enforcing_consecutive_local_origin_failure: 100
    enforcing_local_origin_success_rate: 0
    enforcing_success_rate: 0
    interval: 1s
    max_ejection_percent: 100
    max_ejection_time: 30s
    split_external_local_origin_errors: true
  type: EDS
  typed_extension_protocol_options:
    envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
      '@type': type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
      common_http_protocol_options:
        idle_timeout: 4s
        max_headers_count: 1100
      use_downstream_protocol_config:
        http_protocol_options: {}
        http2_protocol_options: {}
  upstream_connection_options:
    tcp_keepalive:
      keepalive_interval: 5
      keepalive_probes: 3
      keepalive_time: 10
- '@type': type.googleapis.com/envoy.config.cluster.v3.Cluster
  circuit_breakers:
    thresholds:
    - max_connections: 2147483647
      max_pending_requests: 2147483647
      max_requests: 2147483647
      max_retries: 2147483647
  common_lb_config:
    locality_weighted_lb_config: {}
  connect_timeout: 2s
  eds_cluster_config:
    eds_config:
      ads: {}
      resource_api_version: V3
  name: orders.shop:any
  outlier_detection:
    base_ejection_time: 5s
    consecutive_local_origin_failure: 2
    enforcing_consecutive_5xx: 0
    enforcing_consecutive_gateway_failure: 0
    enforcing_consecutive_local_origin_failure: 100
    enforcing_local_origin_success_rate: 0
    enforcing_success_rate: 0
    interval: 1s
    max_ejection_percent: 100
    max_ejection_time: 30s
    split_external_local_origin_errors: true
  type: EDS
  typed_extension_protocol_options:
    envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
      '@type': type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
      common_http_protocol_options:
        idle_timeout: 4s
        max_headers_count: 1100
      use_downstream_protocol_config:
        http_protocol_options: {}
        http2_protocol_options: {}
  upstream_connection_options:
    tcp_keepalive:
      keepalive_interval: 5
      keepalive_probes: 3
      keepalive_time: 10
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: orders.shop:grpc
  typed_per_filter_config:
    pentad.demand:
      '@type': type.googleapis.com/envoy.config.route.v3.FilterConfig
      disabled: true
  virtual_hosts:
  - domains:
    - '*'
    metadata:
      filter_metadata:
        pentad.dev:
          port: grpc
          service: orders.shop
    name: orders.shop:grpc
    retry_policy:
      host_selection_retry_max_attempts: "5"
      num_retries: 3
      retry_back_off:
        base_interval: 0.005s
        max_interval: 0.050s
      retry_host_predicate:
      - name: envoy.retry_host_predicates.previous_hosts
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
      retry_on: connect-failure,refused-stream,reset-before-request
      retry_priority:
        name: envoy.retry_priorities.previous_priorities
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.retry.priority.previous_priorities.v3.PreviousPrioritiesConfig
          update_frequency: 2
    routes:
    - match:
        prefix: ""
      route:
        cluster: orders.shop:grpc
        timeout: 0s
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: orders.shop:http
  typed_per_filter_config:
    pentad.demand:
      '@type': type.googleapis.com/envoy.config.route.v3.FilterConfig
      disabled: true
  virtual_hosts:
  - domains:
    - '*'
    metadata:
      filter_metadata:
        pentad.dev:
          port: http
          service: orders.shop
    name: orders.shop:http
    retry_policy:
      host_selection_retry_max_attempts: "5"
      num_retries: 3
      retry_back_off:
        base_interval: 0.005s
        max_interval: 0.050s
      retry_host_predicate:
      - name: envoy.retry_host_predicates.previous_hosts
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
      retry_on: connect-failure,refused-stream,reset-before-request
      retry_priority:
        name: envoy.retry_priorities.previous_priorities
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.retry.priority.previous_priorities.v3.PreviousPrioritiesConfig
          update_frequency: 2
    routes:
    - match:
        prefix: ""
      route:
        cluster: orders.shop:http
        timeout: 0s
- '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.v3.RouteConfiguration
  name: orders.shop:db
  routes:
    on_no_match:
      action:
        name: route
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
          cluster: orders.shop:db
          timeout: 0s
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: orders.shop:db
  typed_per_filter_config:
    pentad.demand:
      '@type': type.googleapis.com/envoy.config.route.v3.FilterConfig
      disabled: true
  virtual_hosts:
  - domains:
    - '*'
    metadata:
      filter_metadata:
        pentad.dev:
          port: db
          service: orders.shop
    name: orders.shop:db
    retry_policy:
      host_selection_retry_max_attempts: "5"
      num_retries: 3
      retry_back_off:
        base_interval: 0.005s
        max_interval: 0.050s
      retry_host_predicate:
      - name: envoy.retry_host_predicates.previous_hosts
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
      retry_on: connect-failure,refused-stream,reset-before-request
      retry_priority:
        name: envoy.retry_priorities.previous_priorities
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.retry.priority.previous_priorities.v3.PreviousPrioritiesConfig
          update_frequency: 2
    routes:
    - match:
        prefix: ""
      route:
        cluster: orders.shop:db
        timeout: 0s
- '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.v3.RouteConfiguration
  name: orders.shop:any
  routes:
    on_no_match:
      action:
        name: route
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
          cluster: orders.shop:any
          timeout: 0s
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: orders.shop:any
  typed_per_filter_config:
    pentad.demand:
      '@type': type.googleapis.com/envoy.config.route.v3.FilterConfig
      disabled: true
  virtual_hosts:
  - domains:
    - '*'
    metadata:
      filter_metadata:
        pentad.dev:
          port: any
          service: orders.shop
    name: orders.shop:any
    retry_policy:
      host_selection_retry_max_attempts: "5"
      num_retries: 3
      retry_back_off:
        base_interval: 0.005s
        max_interval: 0.050s
      retry_host_predicate:
      - name: envoy.retry_host_predicates.previous_hosts
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
      retry_on: connect-failure,refused-stream,reset-before-request
      retry_priority:
        name: envoy.retry_priorities.previous_priorities
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.retry.priority.previous_priorities.v3.PreviousPrioritiesConfig
          update_frequency: 2
    routes:
    - match:
        prefix: ""
      route:
        cluster: orders.shop:any
        timeout: 0s
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop
  name: orders.shop
  route_configuration_name: orders.shop:http
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop:9000
  name: orders.shop:9000
  route_configuration_name: orders.shop:grpc
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop:80
  name: orders.shop:80
  route_configuration_name: orders.shop:http
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop:5432
  name: orders.shop:5432
  route_configuration_name: orders.shop:db
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop:8000
  name: orders.shop:8000
  route_configuration_name: orders.shop:any
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop.svc.clusterset.local
  name: orders.shop.svc.clusterset.local
  route_configuration_name: orders.shop:http
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop.svc.clusterset.local:9000
  name: orders.shop.svc.clusterset.local:9000
  route_configuration_name: orders.shop:grpc
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop.svc.clusterset.local:80
  name: orders.shop.svc.clusterset.local:80
  route_configuration_name: orders.shop:http
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop.svc.clusterset.local:5432
  name: orders.shop.svc.clusterset.local:5432
  route_configuration_name: orders.shop:db
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop.svc.clusterset.local:8000
  name: orders.shop.svc.clusterset.local:8000
  route_configuration_name: orders.shop:any
