resources:
- '@type': type.googleapis.com/envoy.config.listener.v3.Listener
  address:
    socket_address:
      address: 127.0.0.1
      port_value: 15001
  filter_chains:
  - filters:
    - name: envoy.filters.network.http_connection_manager
      typed_config:
        '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
        common_http_protocol_options:
          max_headers_count: 1100
        http_filters:
        - disabled: true
          name: pentad.rate
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit
            stat_prefix: rate
        - disabled: true
          name: pentad.deadline
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
            clear_route_cache: false
            source_codes:
              pentad.deadline:
                inline_string: -- deadline.lua
        - name: envoy.filters.http.fault
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
        - name: envoy.filters.http.router
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
            upstream_http_filters:
            - name: pentad.destination
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation
                mutations:
                  request_mutations:
                  - remove: x-pentad-caller
                  - remove: x-pentad-service
                  - append:
                      append_action: OVERWRITE_IF_EXISTS_OR_ADD
                      header:
                        key: x-pentad-service
                        value: '%UPSTREAM_METADATA(pentad.dev:x-pentad-service)%'
                  - remove: x-pentad-cell
                  - append:
                      append_action: OVERWRITE_IF_EXISTS_OR_ADD
                      header:
                        key: x-pentad-cell
                        value: '%UPSTREAM_METADATA(pentad.dev:x-pentad-cell)%'
                  response_mutations:
                  - append:
                      append_action: ADD_IF_ABSENT
                      header:
                        key: endpoint-load-metrics
                        value: TEXT named_metrics.ms=%COMMON_DURATION(US_TX_END:US_RX_BEG:ms)%
            - name: envoy.filters.http.upstream_codec
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.http.upstream_codec.v3.UpstreamCodec
        local_reply_config:
          mappers:
          - body:
              inline_string: |
                pentad: no cluster exports the service and port that the request names as its host
            filter:
              response_flag_filter:
                flags:
                - NR
            status_code: 503
          - body:
              inline_string: no healthy upstream
            filter:
              extension_filter:
                name: envoy.access_loggers.extension_filters.cel
                typed_config:
                  '@type': type.googleapis.com/envoy.extensions.access_loggers.filters.cel.v3.ExpressionFilter
                  expression: response.code_details.contains('drop_overload') && !xds.cluster_name.contains('|shed=')
        max_request_headers_kb: 96
        scoped_routes:
          name: services
          rds_config_source:
            ads: {}
            resource_api_version: V3
          scope_key_builder:
            fragments:
            - header_value_extractor:
                index: 0
                name: :authority
          scoped_rds:
            scoped_rds_config_source:
              ads: {}
              resource_api_version: V3
        server_header_transformation: PASS_THROUGH
        stat_prefix: http/127.0.0.1:15001
        stream_idle_timeout: 0s
        upgrade_configs:
        - upgrade_type: websocket
  name: http/127.0.0.1:15001
  traffic_direction: OUTBOUND
- '@type': type.googleapis.com/envoy.config.listener.v3.Listener
  address:
    socket_address:
      address: 127.0.0.1
      port_value: 15432
  filter_chains:
  - filters:
    - name: envoy.filters.network.tcp_proxy
      typed_config:
        '@type': type.googleapis.com/envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy
        cluster: ledger:postgres
        idle_timeout: 0s
        max_connect_attempts: 4
        stat_prefix: tcp/127.0.0.1:15432/ledger:postgres
  name: tcp/127.0.0.1:15432/ledger:postgres
  traffic_direction: OUTBOUND
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  name: nosuch:grpc
  virtual_hosts:
  - domains:
    - '*'
    name: nosuch:grpc
    routes:
    - match:
        prefix: ""
      route:
        cluster: absent
      typed_per_filter_config:
        envoy.filters.http.fault:
          '@type': type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
          abort:
            http_status: 503
            percentage:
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
  name: nosuch:grpc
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
