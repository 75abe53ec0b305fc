resources:
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:rpc
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:rpc/rz01.hz-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.1.0.1
            port_value: 20880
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
  name: orders:rpc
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
  metadata:
    filter_metadata:
      pentad.dev:
        cell: rz01.hz-a
        center: hz-a
        unit: rz01
  name: orders:rpc/rz01.hz-a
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
- '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.v3.RouteConfiguration
  name: orders:rpc
  routes:
    matcher_list:
      matchers:
      - on_match:
          action:
            name: route
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
              cluster: orders:rpc/rz01.hz-a
              timeout: 0s
        predicate:
          single_predicate:
            custom_match:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatcher
                properties:
                - name: x-pentad-cell
                  string_match:
                    exact: rz01.hz-a
            input:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatchInput
      - on_match:
          action:
            name: route
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
              cluster: orders:rpc/rz01.hz-a
              timeout: 0s
        predicate:
          single_predicate:
            custom_match:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatcher
                host:
                  exact: shop.Catalog
                properties:
                - name: x-pentad-shard
                  string_match:
                    safe_regex:
                      regex: ^(?:[0-9]|1\d|2[0-4])$
            input:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatchInput
      - on_match:
          action:
            name: route
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
              cluster: orders:rpc/rz01.hz-a
              timeout: 0s
        predicate:
          single_predicate:
            custom_match:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatcher
                host:
                  exact: shop.Orders
                method:
                  exact: get
                properties:
                - name: x-pentad-shard
                  string_match:
                    safe_regex:
                      regex: ^(?:[0-9]|1\d|2[0-4])$
            input:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatchInput
      - on_match:
          action:
            name: route
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
              cluster: absent
              timeout: 0s
        predicate:
          single_predicate:
            custom_match:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatcher
                properties:
                - name: x-pentad-shard
                  string_match:
                    safe_regex:
                      regex: ^(?:[0-9]|1\d|2[0-4])$
            input:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatchInput
      - on_match:
          action:
            name: route
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
              cluster: orders:rpc/rz01.hz-a
              timeout: 0s
        predicate:
          single_predicate:
            custom_match:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatcher
                properties:
                - name: x-pentad-shard
                  string_match:
                    safe_regex:
                      regex: ^(?:2[5-9]|[3-9]\d)$
            input:
              name: request
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.RequestMatchInput
    on_no_match:
      action:
        name: route
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
          cluster: absent
          metadata:
            filter_metadata:
              pentad.dev:
                since: "8"
          timeout: 0s
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  metadata:
    filter_metadata:
      pentad.dev:
        since: "8"
  name: orders:rpc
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
          port: rpc
          service: orders
    name: orders:rpc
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
        - name: x-pentad-cell
          string_match:
            exact: rz01.hz-a
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        timeout: 0s
    - match:
        headers:
        - name: :method
          string_match:
            safe_regex:
              regex: GET|HEAD
        - name: upgrade
          present_match: false
        - name: x-pentad-shard
          range_match:
            end: "25"
        path_match_policy:
          name: envoy.path.match.uri_template.uri_template_matcher
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.path.match.uri_template.v3.UriTemplateMatchConfig
            path_template: /orders/*
      route:
        cluster: orders:rpc/rz01.hz-a
        timeout: 0s
    - match:
        grpc: {}
        headers:
        - name: x-pentad-shard
          range_match:
            end: "25"
        prefix: /shop.Catalog/
      route:
        cluster: orders:rpc/rz01.hz-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "25"
        - name: :method
          string_match:
            safe_regex:
              regex: GET|HEAD
        prefix: /shop.Catalog/
      route:
        cluster: orders:rpc/rz01.hz-a
        timeout: 0s
    - match:
        grpc: {}
        headers:
        - name: x-pentad-shard
          range_match:
            end: "25"
        path: /shop.Orders/get
      route:
        cluster: orders:rpc/rz01.hz-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "25"
        - name: :method
          string_match:
            safe_regex:
              regex: GET|HEAD
        path: /shop.Orders/get
      route:
        cluster: orders:rpc/rz01.hz-a
        timeout: 0s
    - match:
        grpc: {}
        headers:
        - name: x-pentad-shard
          range_match:
            end: "25"
        prefix: ""
      metadata:
        filter_metadata:
          pentad.dev:
            cell: rz01.hz-a
            center: hz-a
            unit: rz01
      response_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-pentad-reason
          value: FROZEN
      route:
        cluster: orders:rpc/rz01.hz-a
        timeout: 0s
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            grpc_status: 9
            percentage:
              numerator: 100
    - direct_response:
        body:
          inline_string: |
            {"error":{"message":"pentad: no cell takes requests for this shard at the moment; it was not applied: repeat it soon","reason":"FROZEN","status":"FAILED_PRECONDITION"}}
        status: 409
      match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "25"
        prefix: ""
      metadata:
        filter_metadata:
          pentad.dev:
            cell: rz01.hz-a
            center: hz-a
            unit: rz01
      response_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-pentad-reason
          value: FROZEN
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: content-type
          value: application/json
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "100"
            start: "25"
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        timeout: 0s
    - match:
        grpc: {}
        headers:
        - name: x-pentad-shard
          range_match:
            end: "100"
        prefix: ""
      response_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-pentad-reason
          value: FROZEN
      route:
        cluster: orders:rpc
        timeout: 0s
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            grpc_status: 9
            percentage:
              numerator: 100
    - direct_response:
        body:
          inline_string: |
            {"error":{"message":"pentad: no cell takes requests for this shard at the moment; it was not applied: repeat it soon","reason":"FROZEN","status":"FAILED_PRECONDITION"}}
        status: 409
      match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "100"
        prefix: ""
      response_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-pentad-reason
          value: FROZEN
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: content-type
          value: application/json
    - match:
        grpc: {}
        prefix: ""
      response_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-pentad-reason
          value: BAD_SHARD
      route:
        cluster: orders:rpc
        timeout: 0s
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            grpc_status: 9
            percentage:
              numerator: 100
    - direct_response:
        body:
          inline_string: |
            {"error":{"message":"pentad: the request needs the header x-pentad-shard with the shard of its user","reason":"BAD_SHARD","status":"FAILED_PRECONDITION"}}
        status: 400
      match:
        prefix: ""
      response_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-pentad-reason
          value: BAD_SHARD
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: content-type
          value: application/json
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders
  name: orders
  route_configuration_name: orders:rpc
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders:20880
  name: orders:20880
  route_configuration_name: orders:rpc
- '@type': type.googleapis.com/envoy.config.listener.v3.Listener
  address:
    socket_address:
      address: 127.0.0.1
      port_value: 20880
  filter_chains:
  - filters:
    - name: envoy.filters.network.generic_proxy
      typed_config:
        '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.v3.GenericProxy
        codec_config:
          name: envoy.generic_proxy.codecs.dubbo
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.codecs.dubbo.v3.DubboCodecConfig
        filters:
        - name: envoy.filters.generic.router
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.router.v3.Router
        generic_rds:
          config_source:
            ads: {}
            resource_api_version: V3
          route_config_name: orders:rpc
        stat_prefix: dubbo/127.0.0.1:20880/orders:rpc
  name: dubbo/127.0.0.1:20880/orders:rpc
  traffic_direction: OUTBOUND
- '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.v3.RouteConfiguration
  name: nosuch:rpc
  routes:
    on_no_match:
      action:
        name: route
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
          cluster: absent
