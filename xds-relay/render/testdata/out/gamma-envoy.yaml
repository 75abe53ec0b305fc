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
        headers:
        - name: :method
          string_match:
            safe_regex:
              regex: GET
        path: /search
        query_parameters:
        - name: page
          string_match:
            safe_regex:
              regex: '[0-9]+'
      route:
        cluster: next.shop:web
        timeout: 0s
    - match:
        headers:
        - name: x-tester
          string_match:
            exact: "yes"
        path: /search
      route:
        cluster: next.shop:web
        timeout: 0s
    - match:
        path: /split
      route:
        cluster_not_found_response_code: INTERNAL_SERVER_ERROR
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        timeout: 0s
        weighted_clusters:
          clusters:
          - name: orders.shop:http
            weight: 20000
          - name: next.shop:web
            request_headers_to_add:
            - append_action: OVERWRITE_IF_EXISTS_OR_ADD
              header:
                key: x-set
                value: next
            weight: 10000
          - name: absent
            weight: 10000
      typed_per_filter_config:
        pentad.deadline:
          '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
          filter_context:
            ms: 60000
          name: pentad.deadline
    - direct_response:
        body:
          inline_string: |
            pentad: the rule that matches the request has no valid backend: see the status of its route
        status: 500
      match:
        path: /invalid
    - match:
        path: /headers
      request_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-set
          value: 100%% %%REQ(x-add)%%
      - header:
          key: x-add
          value: b
      request_headers_to_remove:
      - x-remove
      response_headers_to_add:
      - header:
          key: x-backend
          value: orders
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-rule
          value: headers
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        timeout: 0s
      typed_per_filter_config:
        pentad.deadline:
          '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
          filter_context:
            ms: 60000
          name: pentad.deadline
    - match:
        path: /strip
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        prefix_rewrite: /
        timeout: 0s
      typed_per_filter_config:
        pentad.deadline:
          '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
          filter_context:
            ms: 60000
          name: pentad.deadline
    - match:
        prefix: /strip/
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        prefix_rewrite: /
        timeout: 0s
      typed_per_filter_config:
        pentad.deadline:
          '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
          filter_context:
            ms: 60000
          name: pentad.deadline
    - match:
        safe_regex:
          regex: /full/.*
      route:
        cluster: orders.shop:http
        host_rewrite_literal: orders.example
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        regex_rewrite:
          pattern:
            regex: ^.+$
          substitution: /whole
        timeout: 0s
      typed_per_filter_config:
        pentad.deadline:
          '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
          filter_context:
            ms: 60000
          name: pentad.deadline
    - match:
        path: /old
      redirect:
        prefix_rewrite: /new
        response_code: PERMANENT_REDIRECT
        scheme_redirect: https
    - match:
        prefix: /old/
      redirect:
        prefix_rewrite: /new/
        response_code: PERMANENT_REDIRECT
        scheme_redirect: https
    - match:
        path: /away
      redirect:
        host_redirect: shop.example
        path_redirect: /start
        port_redirect: 8080
        response_code: FOUND
    - match:
        path: /copied
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        request_mirror_policies:
        - cluster: next.shop:web
          request_headers_mutations:
          - remove: x-pentad-service
          runtime_fraction:
            default_value:
              denominator: MILLION
              numerator: 1000000
        timeout: 0s
      typed_per_filter_config:
        pentad.deadline:
          '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
          filter_context:
            ms: 60000
          name: pentad.deadline
    - match:
        headers:
        - name: x-limit
          string_match:
            exact: attempt
        path: /hang
      route:
        cluster: orders.shop:http
        retry_policy:
          host_selection_retry_max_attempts: "5"
          num_retries: 3
          per_try_timeout: 0.050s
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
        timeout: 0s
    - match:
        path: /hang
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 0.050s
          max_stream_duration: 0.050s
        timeout: 0s
      typed_per_filter_config:
        pentad.deadline:
          '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
          filter_context:
            ms: 50
          name: pentad.deadline
    - match:
        headers:
        - name: x-tester
          string_match:
            exact: "yes"
        prefix: ""
      route:
        cluster: orders.shop:http
        max_stream_duration:
          grpc_timeout_header_max: 60s
          max_stream_duration: 60s
        prefix_rewrite: /test
        timeout: 0s
      typed_per_filter_config:
        pentad.deadline:
          '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
          filter_context:
            ms: 60000
          name: pentad.deadline
    - direct_response:
        body:
          inline_string: |
            pentad: no rule in the routes of this service matches the request
        status: 404
      match:
        prefix: ""
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop
  name: orders.shop
  route_configuration_name: orders.shop:http
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop:80
  name: orders.shop:80
  route_configuration_name: orders.shop:http
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop.svc.clusterset.local
  name: orders.shop.svc.clusterset.local
  route_configuration_name: orders.shop:http
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders.shop.svc.clusterset.local:80
  name: orders.shop.svc.clusterset.local:80
  route_configuration_name: orders.shop:http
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
      max_retries: 2147483647
  common_lb_config:
    locality_weighted_lb_config: {}
  connect_timeout: 2s
  eds_cluster_config:
    eds_config:
      ads: {}
      resource_api_version: V3
  name: next.shop:web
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
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: next.shop:web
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
          port: web
          service: next.shop
    name: next.shop:web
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
        cluster: next.shop:web
        timeout: 0s
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: next.shop
  name: next.shop
  route_configuration_name: next.shop:web
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: next.shop:8080
  name: next.shop:8080
  route_configuration_name: next.shop:web
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: next.shop.svc.clusterset.local
  name: next.shop.svc.clusterset.local
  route_configuration_name: next.shop:web
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: next.shop.svc.clusterset.local:8080
  name: next.shop.svc.clusterset.local:8080
  route_configuration_name: next.shop:web
