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
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|shed=1
  policy:
    drop_overloads:
    - category: importance-1
      drop_percentage:
        numerator: 100
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|shed=2
  policy:
    drop_overloads:
    - category: importance-2
      drop_percentage:
        numerator: 100
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|shed=3
  policy:
    drop_overloads:
    - category: importance-3
      drop_percentage:
        numerator: 100
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc|shed=4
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
      max_retries: 2147483647
  common_lb_config:
    locality_weighted_lb_config: {}
  connect_timeout: 2s
  eds_cluster_config:
    eds_config:
      ads: {}
      resource_api_version: V3
  name: orders:grpc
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
  name: orders:grpc|@hz-a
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
  name: orders:grpc|shed=1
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
  name: orders:grpc|shed=2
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
  name: orders:grpc|shed=3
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
  name: orders:grpc|shed=4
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
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: orders:grpc
  response_headers_to_remove:
  - x-pentad-cell
  - x-pentad-unit
  - x-pentad-unitization
  - x-pentad-since
  - endpoint-load-metrics
  virtual_hosts:
  - domains:
    - '*'
    metadata:
      filter_metadata:
        pentad.dev:
          port: grpc
          service: orders
    name: orders:grpc
    response_headers_to_add:
    - append_action: OVERWRITE_IF_EXISTS_OR_ADD
      header:
        key: grpc-retry-pushback-ms
        value: '%CEL(response.code_details.contains(''drop_overload'') && xds.cluster_name.contains(''|shed='')
          ? ''-1'' : '''')%'
    - append_action: OVERWRITE_IF_EXISTS_OR_ADD
      header:
        key: x-envoy-ratelimited
        value: '%CEL(response.code_details.contains(''drop_overload'') && xds.cluster_name.contains(''|shed='')
          ? ''true'' : '''')%'
    - append_action: OVERWRITE_IF_EXISTS_OR_ADD
      header:
        key: x-pentad-reason
        value: '%CEL(response.code_details.contains(''drop_overload'') && xds.cluster_name.contains(''|shed='')
          ? ''DROPPED'' : '''')%'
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
        path: /shop.Orders/Report
      request_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-pentad-importance
          value: "3"
      route:
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders:grpc
            weight: 999000
          - name: orders:grpc|shed=3
            weight: 1000
    - match:
        prefix: ""
      request_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-pentad-importance
          value: "2"
      route:
        cluster: orders:grpc
        timeout: 0s
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders
  name: orders
  route_configuration_name: orders:grpc
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  ignore_port_in_host_matching: true
  name: _front
  typed_per_filter_config:
    pentad.front:
      '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
      source_code:
        inline_string: |-
          local unitizations = {
          }
          local lanes_from = {
          }
          local preflight_has = {"origin", "access-control-request-method"}
          local preflight_lacks = {"x-http-method-override", "x-http-method", "x-method-override", "x-original-url", "x-rewrite-url", "x-pentad-shard", "authorization", "cookie", "content-type", "transfer-encoding", "upgrade"}
          local override_headers = {"x-http-method-override", "x-http-method", "x-method-override", "x-original-url", "x-rewrite-url"}
          local reads = {
          }
          local mark = {header = "x-pentad-load-test", wanted = "pentad-wanted-mark", prefix = "pentad-lt-", length = 42}
          local credentials = {
          }
          -- gatewayfront.lua
  virtual_hosts:
  - domains:
    - shop.example.com
    name: shop.example.com
    routes:
    - direct_response:
        status: 500
      match:
        prefix: ""
      name: orders
    - direct_response:
        body:
          inline_string: |
            pentad: no service has this host and path
        status: 404
      match:
        prefix: ""
  - domains:
    - '*'
    name: '*'
    routes:
    - direct_response:
        body:
          inline_string: |
            pentad: no service has this host and path
        status: 404
      match:
        prefix: ""
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: _front
  name: _front
  route_configuration_name: _front
