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
          matcher:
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
                              regex: ^(?:26)$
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
                              regex: ^(?:28)$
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
                              regex: ^(?:30)$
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
                              regex: ^(?:32)$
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
                              regex: ^(?:34)$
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
                              regex: ^(?:36)$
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
                              regex: ^(?:38)$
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
                              regex: ^(?:40)$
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
                              regex: ^(?:42)$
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
                              regex: ^(?:44)$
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
                              regex: ^(?:46)$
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
                              regex: ^(?:48)$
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
                              regex: ^(?:50)$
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
                              regex: ^(?:52)$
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
                              regex: ^(?:54)$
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
                              regex: ^(?:56)$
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
                              regex: ^(?:58)$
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
                              regex: ^(?:60)$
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
                              regex: ^(?:62)$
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
                              regex: ^(?:64)$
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
                              regex: ^(?:66)$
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
                              regex: ^(?:68)$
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
                              regex: ^(?:70)$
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
                              regex: ^(?:72)$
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
                              regex: ^(?:74)$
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
                              regex: ^(?:76)$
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
                              regex: ^(?:78)$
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
                              regex: ^(?:80)$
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
                              regex: ^(?:82)$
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
                              regex: ^(?:84)$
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
                              regex: ^(?:86)$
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
                              regex: ^(?:8[8-9]|9\d)$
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
                    input:
                      name: input
                      typed_config:
                        '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.PropertyMatchInput
                        property_name: x-pentad-shard
                    value_match:
                      safe_regex:
                        google_re2: {}
                        regex: ^(?:[0-9]|1\d|2[0-4]|26|28|30|32|34|36|38|40|42|44|46|48|50|52|54|56|58|60|62|64|66|68|70|72|74|76|78|80|82|84|86|8[8-9]|9\d)$
              - on_match:
                  action:
                    name: route
                    typed_config:
                      '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
                      cluster: orders:rpc/rz01.hz-a
                      timeout: 0s
                predicate:
                  single_predicate:
                    input:
                      name: input
                      typed_config:
                        '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.PropertyMatchInput
                        property_name: x-pentad-shard
                    value_match:
                      safe_regex:
                        google_re2: {}
                        regex: ^(?:25|27|29|31|33|35|37|39|41|43|45|47|49|51|53|55|57|59|61|63|65|67|69|71|73|75|77|79|81|83|85|87)$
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
        predicate:
          or_matcher:
            predicate:
            - and_matcher:
                predicate:
                - single_predicate:
                    input:
                      name: input
                      typed_config:
                        '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.HostMatchInput
                    value_match:
                      safe_regex:
                        google_re2: {}
                        regex: shop\.Catalog
                - single_predicate:
                    input:
                      name: input
                      typed_config:
                        '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.MethodMatchInput
                    value_match:
                      safe_regex:
                        google_re2: {}
                        regex: (?:.*)
            - and_matcher:
                predicate:
                - single_predicate:
                    input:
                      name: input
                      typed_config:
                        '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.HostMatchInput
                    value_match:
                      safe_regex:
                        google_re2: {}
                        regex: shop\.Orders
                - single_predicate:
                    input:
                      name: input
                      typed_config:
                        '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.MethodMatchInput
                    value_match:
                      safe_regex:
                        google_re2: {}
                        regex: (?:get|list)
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
              cluster: absent
              timeout: 0s
        predicate:
          single_predicate:
            input:
              name: input
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.PropertyMatchInput
                property_name: x-pentad-shard
            value_match:
              safe_regex:
                google_re2: {}
                regex: ^(?:[0-9]|1\d|2[0-4]|26|28|30|32|34|36|38|40|42|44|46|48|50|52|54|56|58|60|62|64|66|68|70|72|74|76|78|80|82|84|86|8[8-9]|9\d)$
      - on_match:
          action:
            name: route
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.action.v3.RouteAction
              cluster: orders:rpc/rz01.hz-a
              timeout: 0s
        predicate:
          single_predicate:
            input:
              name: input
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.generic_proxy.matcher.v3.PropertyMatchInput
                property_name: x-pentad-shard
            value_match:
              safe_regex:
                google_re2: {}
                regex: ^(?:25|27|29|31|33|35|37|39|41|43|45|47|49|51|53|55|57|59|61|63|65|67|69|71|73|75|77|79|81|83|85|87)$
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
    matcher:
      matcher_list:
        matchers:
        - on_match:
            action:
              name: reads
              typed_config:
                '@type': type.googleapis.com/envoy.config.route.v3.RouteList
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
                    - name: x-pentad-shard
                      range_match:
                        end: "25"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "27"
                        start: "26"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "29"
                        start: "28"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "31"
                        start: "30"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "33"
                        start: "32"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "35"
                        start: "34"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "37"
                        start: "36"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "39"
                        start: "38"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "41"
                        start: "40"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "43"
                        start: "42"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "45"
                        start: "44"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "47"
                        start: "46"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "49"
                        start: "48"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "51"
                        start: "50"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "53"
                        start: "52"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "55"
                        start: "54"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "57"
                        start: "56"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "59"
                        start: "58"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "61"
                        start: "60"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "63"
                        start: "62"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "65"
                        start: "64"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "67"
                        start: "66"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "69"
                        start: "68"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "71"
                        start: "70"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "73"
                        start: "72"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "75"
                        start: "74"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "77"
                        start: "76"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "79"
                        start: "78"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "81"
                        start: "80"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "83"
                        start: "82"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "85"
                        start: "84"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "87"
                        start: "86"
                    prefix: ""
                  route:
                    cluster: orders:rpc/rz01.hz-a
                    timeout: 0s
                - match:
                    headers:
                    - name: x-pentad-shard
                      range_match:
                        end: "100"
                        start: "88"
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
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "26"
                        start: "25"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "28"
                        start: "27"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "30"
                        start: "29"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "32"
                        start: "31"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "34"
                        start: "33"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "36"
                        start: "35"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "38"
                        start: "37"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "40"
                        start: "39"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "42"
                        start: "41"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "44"
                        start: "43"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "46"
                        start: "45"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "48"
                        start: "47"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "50"
                        start: "49"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "52"
                        start: "51"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "54"
                        start: "53"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "56"
                        start: "55"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "58"
                        start: "57"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "60"
                        start: "59"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "62"
                        start: "61"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "64"
                        start: "63"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "66"
                        start: "65"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "68"
                        start: "67"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "70"
                        start: "69"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "72"
                        start: "71"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "74"
                        start: "73"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "76"
                        start: "75"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "78"
                        start: "77"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "80"
                        start: "79"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "82"
                        start: "81"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "84"
                        start: "83"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "86"
                        start: "85"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "88"
                        start: "87"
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
                        end: "100"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "26"
                        start: "25"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "28"
                        start: "27"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "30"
                        start: "29"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "32"
                        start: "31"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "34"
                        start: "33"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "36"
                        start: "35"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "38"
                        start: "37"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "40"
                        start: "39"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "42"
                        start: "41"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "44"
                        start: "43"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "46"
                        start: "45"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "48"
                        start: "47"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "50"
                        start: "49"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "52"
                        start: "51"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "54"
                        start: "53"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "56"
                        start: "55"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "58"
                        start: "57"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "60"
                        start: "59"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "62"
                        start: "61"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "64"
                        start: "63"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "66"
                        start: "65"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "68"
                        start: "67"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "70"
                        start: "69"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "72"
                        start: "71"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "74"
                        start: "73"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "76"
                        start: "75"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "78"
                        start: "77"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "80"
                        start: "79"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "82"
                        start: "81"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "84"
                        start: "83"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "86"
                        start: "85"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "88"
                        start: "87"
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
                        end: "88"
                        start: "25"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "27"
                        start: "26"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "29"
                        start: "28"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "31"
                        start: "30"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "33"
                        start: "32"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "35"
                        start: "34"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "37"
                        start: "36"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "39"
                        start: "38"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "41"
                        start: "40"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "43"
                        start: "42"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "45"
                        start: "44"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "47"
                        start: "46"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "49"
                        start: "48"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "51"
                        start: "50"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "53"
                        start: "52"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "55"
                        start: "54"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "57"
                        start: "56"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "59"
                        start: "58"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "61"
                        start: "60"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "63"
                        start: "62"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "65"
                        start: "64"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "67"
                        start: "66"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "69"
                        start: "68"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "71"
                        start: "70"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "73"
                        start: "72"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "75"
                        start: "74"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "77"
                        start: "76"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "79"
                        start: "78"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "81"
                        start: "80"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "83"
                        start: "82"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "85"
                        start: "84"
                    - invert_match: true
                      name: x-pentad-shard
                      range_match:
                        end: "87"
                        start: "86"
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
          predicate:
            or_matcher:
              predicate:
              - and_matcher:
                  predicate:
                  - or_matcher:
                      predicate:
                      - single_predicate:
                          input:
                            name: input
                            typed_config:
                              '@type': type.googleapis.com/envoy.type.matcher.v3.HttpRequestHeaderMatchInput
                              header_name: :method
                          value_match:
                            safe_regex:
                              google_re2: {}
                              regex: GET|HEAD
                      - single_predicate:
                          input:
                            name: input
                            typed_config:
                              '@type': type.googleapis.com/envoy.type.matcher.v3.HttpRequestHeaderMatchInput
                              header_name: content-type
                          value_match:
                            safe_regex:
                              google_re2: {}
                              regex: application/grpc(?:\+.*)?
                  - single_predicate:
                      input:
                        name: input
                        typed_config:
                          '@type': type.googleapis.com/envoy.type.matcher.v3.HttpRequestHeaderMatchInput
                          header_name: :path
                      value_match:
                        safe_regex:
                          google_re2: {}
                          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))(?:\?.*)?$
              - and_matcher:
                  predicate:
                  - single_predicate:
                      input:
                        name: input
                        typed_config:
                          '@type': type.googleapis.com/envoy.type.matcher.v3.HttpRequestHeaderMatchInput
                          header_name: :method
                      value_match:
                        safe_regex:
                          google_re2: {}
                          regex: GET|HEAD
                  - not_matcher:
                      single_predicate:
                        input:
                          name: input
                          typed_config:
                            '@type': type.googleapis.com/envoy.type.matcher.v3.HttpRequestHeaderMatchInput
                            header_name: upgrade
                        value_match:
                          safe_regex:
                            google_re2: {}
                            regex: .*
                  - single_predicate:
                      input:
                        name: input
                        typed_config:
                          '@type': type.googleapis.com/envoy.type.matcher.v3.HttpRequestHeaderMatchInput
                          header_name: :path
                      value_match:
                        safe_regex:
                          google_re2: {}
                          regex: ^(?:/orders/[^/?]+)(?:\?.*)?$
              - and_matcher:
                  predicate:
                  - single_predicate:
                      input:
                        name: input
                        typed_config:
                          '@type': type.googleapis.com/envoy.type.matcher.v3.HttpRequestHeaderMatchInput
                          header_name: :method
                      value_match:
                        safe_regex:
                          google_re2: {}
                          regex: GET
                  - single_predicate:
                      input:
                        name: input
                        typed_config:
                          '@type': type.googleapis.com/envoy.type.matcher.v3.HttpRequestHeaderMatchInput
                          header_name: upgrade
                      value_match:
                        safe_regex:
                          google_re2: {}
                          regex: .*
                  - single_predicate:
                      input:
                        name: input
                        typed_config:
                          '@type': type.googleapis.com/envoy.type.matcher.v3.HttpRequestHeaderMatchInput
                          header_name: :path
                      value_match:
                        safe_regex:
                          google_re2: {}
                          regex: ^(?:/live/[^?]*)(?:\?.*)?$
      on_no_match:
        action:
          name: writes
          typed_config:
            '@type': type.googleapis.com/envoy.config.route.v3.RouteList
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
                grpc: {}
                headers:
                - name: x-pentad-shard
                  range_match:
                    end: "100"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "26"
                    start: "25"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "28"
                    start: "27"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "30"
                    start: "29"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "32"
                    start: "31"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "34"
                    start: "33"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "36"
                    start: "35"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "38"
                    start: "37"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "40"
                    start: "39"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "42"
                    start: "41"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "44"
                    start: "43"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "46"
                    start: "45"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "48"
                    start: "47"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "50"
                    start: "49"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "52"
                    start: "51"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "54"
                    start: "53"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "56"
                    start: "55"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "58"
                    start: "57"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "60"
                    start: "59"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "62"
                    start: "61"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "64"
                    start: "63"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "66"
                    start: "65"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "68"
                    start: "67"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "70"
                    start: "69"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "72"
                    start: "71"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "74"
                    start: "73"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "76"
                    start: "75"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "78"
                    start: "77"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "80"
                    start: "79"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "82"
                    start: "81"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "84"
                    start: "83"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "86"
                    start: "85"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "88"
                    start: "87"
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
                    end: "100"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "26"
                    start: "25"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "28"
                    start: "27"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "30"
                    start: "29"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "32"
                    start: "31"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "34"
                    start: "33"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "36"
                    start: "35"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "38"
                    start: "37"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "40"
                    start: "39"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "42"
                    start: "41"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "44"
                    start: "43"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "46"
                    start: "45"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "48"
                    start: "47"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "50"
                    start: "49"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "52"
                    start: "51"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "54"
                    start: "53"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "56"
                    start: "55"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "58"
                    start: "57"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "60"
                    start: "59"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "62"
                    start: "61"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "64"
                    start: "63"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "66"
                    start: "65"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "68"
                    start: "67"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "70"
                    start: "69"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "72"
                    start: "71"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "74"
                    start: "73"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "76"
                    start: "75"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "78"
                    start: "77"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "80"
                    start: "79"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "82"
                    start: "81"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "84"
                    start: "83"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "86"
                    start: "85"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "88"
                    start: "87"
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
                    end: "88"
                    start: "25"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "27"
                    start: "26"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "29"
                    start: "28"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "31"
                    start: "30"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "33"
                    start: "32"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "35"
                    start: "34"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "37"
                    start: "36"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "39"
                    start: "38"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "41"
                    start: "40"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "43"
                    start: "42"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "45"
                    start: "44"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "47"
                    start: "46"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "49"
                    start: "48"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "51"
                    start: "50"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "53"
                    start: "52"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "55"
                    start: "54"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "57"
                    start: "56"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "59"
                    start: "58"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "61"
                    start: "60"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "63"
                    start: "62"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "65"
                    start: "64"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "67"
                    start: "66"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "69"
                    start: "68"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "71"
                    start: "70"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "73"
                    start: "72"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "75"
                    start: "74"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "77"
                    start: "76"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "79"
                    start: "78"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "81"
                    start: "80"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "83"
                    start: "82"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "85"
                    start: "84"
                - invert_match: true
                  name: x-pentad-shard
                  range_match:
                    end: "87"
                    start: "86"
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
