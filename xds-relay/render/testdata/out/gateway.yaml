resources:
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:http
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:http/rz01.hz-a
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
  name: orders:http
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
  metadata:
    filter_metadata:
      pentad.dev:
        cell: rz01.hz-a
        center: hz-a
        unit: rz01
  name: orders:http/rz01.hz-a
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
  metadata:
    filter_metadata:
      pentad.dev:
        since: "8"
  name: orders:http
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
          port: http
          service: orders
    name: orders:http
    retry_policy:
      host_selection_retry_max_attempts: "5"
      num_retries: 3
      refresh_cluster_on_retry: true
      retriable_headers:
      - name: x-pentad-cell
        present_match: true
      retry_back_off:
        base_interval: 0.005s
        max_interval: 0.050s
      retry_host_predicate:
      - name: envoy.retry_host_predicates.previous_hosts
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
      retry_on: connect-failure,refused-stream,reset-before-request,retriable-headers
    routes:
    - match:
        headers:
        - name: x-pentad-cell
          string_match:
            exact: rz01.hz-a
        prefix: ""
      route:
        cluster: orders:http/rz01.hz-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "100"
        prefix: ""
      name: orders:http
      route:
        inline_cluster_specifier_plugin:
          extension:
            name: envoy.router.cluster_specifier_plugin.priority_group
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.router.cluster_specifiers.priority_group.v3.PriorityGroupClusterSpecifier
              override_metadata_namespace: pentad.dev.retry
              priority_groups:
              - clusters:
                - cluster_name: orders:http/rz01.hz-a
                  weight: 1
                name: owner
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-keyless
          present_match: true
        prefix: ""
      name: orders:http
      request_headers_to_remove:
      - x-pentad-keyless
      route:
        inline_cluster_specifier_plugin:
          extension:
            name: envoy.router.cluster_specifier_plugin.priority_group
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.router.cluster_specifiers.priority_group.v3.PriorityGroupClusterSpecifier
              override_metadata_namespace: pentad.dev.retry
              priority_groups:
              - clusters:
                - cluster_name: orders:http/rz01.hz-a
                  weight: 1
                name: owner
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
        cluster: orders:http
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
        cluster: orders:http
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
  route_configuration_name: orders:http
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  ignore_port_in_host_matching: true
  name: _front
  typed_per_filter_config:
    pentad.front:
      '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
      source_code:
        inline_string: |-
          local unitizations = {
          ["users"] = {shards = 100, skip = 1, sources = {
            {kind = "header", name = "x-user-id", title = "the header x-user-id"},
            {kind = "cookie", name = "uid", title = "the cookie uid"},
            {kind = "query", name = "uid", title = "the query uid"},
            {kind = "path", name = "/api/*/Users/{key}", title = "the path /api/*/Users/{key}", before = {"api","*","users",}},
            {kind = "claim", name = "sub", title = "the claim sub"},
          }, missing = "the request needs the key of its user in the header x-user-id or the cookie uid or the query uid or the path /api/*/Users/{key} or the claim sub", overrides = {["42"]=7,["\034]=1} --\092\010\229\188\160"]=8,}},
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
        path_separated_prefix: /api/orders
      name: orders users
      typed_per_filter_config:
        pentad.tokens:
          '@type': type.googleapis.com/envoy.extensions.filters.http.jwt_authn.v3.PerRouteConfig
          requirement_name: token
    - direct_response:
        status: 500
      match:
        path_separated_prefix: /orders
      name: orders users
      typed_per_filter_config:
        pentad.tokens:
          '@type': type.googleapis.com/envoy.extensions.filters.http.jwt_authn.v3.PerRouteConfig
          requirement_name: token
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
- '@type': type.googleapis.com/envoy.config.listener.v3.Listener
  address:
    socket_address:
      address: 0.0.0.0
      port_value: 8443
  filter_chains:
  - filters:
    - name: envoy.filters.network.http_connection_manager
      typed_config:
        '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
        common_http_protocol_options:
          max_connection_duration: 600s
          max_connection_duration_jitter:
            value: 25
          max_headers_count: 1000
        early_header_mutation_extensions:
        - name: envoy.http.early_header_mutation.header_mutation
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.http.early_header_mutation.header_mutation.v3.HeaderMutation
            mutations:
            - append:
                append_action: OVERWRITE_IF_EXISTS_OR_ADD
                header:
                  key: pentad-wanted-lane
                  value: '%REQ(x-pentad-lane)%'
            - append:
                append_action: OVERWRITE_IF_EXISTS_OR_ADD
                header:
                  key: pentad-wanted-mark
                  value: '%REQ(x-pentad-load-test)%'
            - remove_on_match:
                key_matcher:
                  prefix: x-pentad-
            - remove_on_match:
                key_matcher:
                  safe_regex:
                    regex: x_http[-_]method[-_]override|x-http_method[-_]override|x-http-method_override|x_http[-_]method|x-http_method|x_method[-_]override|x-method_override|x_original[-_]url|x-original_url|x_rewrite[-_]url|x-rewrite_url|x-pentad-.*_.*|x_pentad[-_].*|x-pentad_.*|x-envoy-.*_.*|x_envoy[-_].*|x-envoy_.*|x-forwarded-.*_.*|x_forwarded[-_].*|x-forwarded_.*|x_real[-_]ip|x-real_ip|content_length|content_type|transfer_encoding
            - remove: traceparent
            - remove: tracestate
            - append:
                append_action: OVERWRITE_IF_EXISTS_OR_ADD
                header:
                  key: x-pentad-service
                  value: _front
        http_filters:
        - name: pentad.ready
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.http.health_check.v3.HealthCheck
            headers:
            - name: :path
              string_match:
                safe_regex:
                  regex: /\.pentad/ready/?(\?.*)?
            pass_through_mode: true
        - name: pentad.spelling
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
            clear_route_cache: false
            default_source_code:
              inline_string: |
                -- Makes the gateway and the service read the same path and headers. The metadata of the front's route says what the service allows.

                -- Returns what is wrong with a path, if anything.
                local function fault_of(path, slashes)
                  if path:find("%%5[cC]") then return "the path has %5C" end
                  local decoded, escaped = path:gsub("%%2[fF]", "/")
                  if escaped == 0 then return nil end
                  if not slashes then return "the path has %2F, and the service's policy lacks spec.gateway.allowEscapedSlashes" end
                  -- A server that decodes first would leave the public paths. Servlet containers read ..; as .. too.
                  decoded = decoded:gsub("%%2[eE]", "."):gsub("%%3[bB]", ";") .. "/"
                  if decoded:find("/%.%.?[/;]") then return "the path has . or .. between escaped slashes" end
                end

                function envoy_on_request(handle)
                  local headers = handle:headers()
                  local path = (headers:get(":path") or ""):match("^[^?]*")
                  local wrong = path:find("%", 1, true) and fault_of(path, handle:metadata():get("slashes"))
                  if wrong then return handle:respond({[":status"] = "400", ["content-type"] = "text/plain"}, "pentad: " .. wrong .. "\n") end

                  local odd = {}
                  for name in pairs(headers) do
                    if name:find("_", 1, true) then odd[name] = true end
                  end
                  if not next(odd) then return end
                  local allowed = handle:metadata()
                  local underscores, key = allowed:get("underscores"), allowed:get("key") or ""
                  for name in pairs(odd) do
                    if not underscores or name ~= key and name:gsub("_", "-") == key:gsub("_", "-") then headers:remove(name) end
                  end
                end
        - name: pentad.tokens
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication
            providers:
              token:
                forward: true
                from_headers:
                - name: authorization
                  value_prefix: 'Bearer '
                jwt_cache_config:
                  jwt_cache_size: 10000
                payload_in_metadata: claims
                remote_jwks:
                  async_fetch: {}
                  cache_duration: 60s
                  http_uri:
                    cluster: pentad-jwks
                    timeout: 5s
                    uri: https://login.example.com/keys
            requirement_map:
              token:
                requires_any:
                  requirements:
                  - provider_name: token
                  - allow_missing: {}
        - name: pentad.front
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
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
            suppress_envoy_headers: true
            upstream_http_filters:
            - name: pentad.retry
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
                default_source_code:
                  inline_string: -- gatewayretry.lua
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
        http2_protocol_options:
          initial_connection_window_size: 1048576
          initial_stream_window_size: 1048576
          max_concurrent_streams: 100
        local_reply_config:
          mappers:
          - body_format_override:
              content_type: text/html; charset=utf-8
              text_format_source:
                inline_string: |
                  <!doctype html>
                  <html lang="en">
                  <meta charset="utf-8">
                  <meta name="viewport" content="width=device-width, initial-scale=1">
                  <meta name="color-scheme" content="light dark">
                  <title>Please try again</title>
                  <body style="font: 18px/1.5 system-ui, sans-serif; max-width: 32em; margin: 20vh auto; padding: 0 1em">
                  <h1>Please try again</h1>
                  <p>This site can't answer at the moment. Wait a few seconds, and reload the page.</p>
                  </html>
            filter:
              and_filter:
                filters:
                - header_filter:
                    header:
                      name: accept
                      string_match:
                        contains: application/xhtml+xml
                - extension_filter:
                    name: envoy.access_loggers.extension_filters.cel
                    typed_config:
                      '@type': type.googleapis.com/envoy.extensions.access_loggers.filters.cel.v3.ExpressionFilter
                      expression: response.code in [409, 502, 503, 504]
            headers_to_add:
            - append_action: OVERWRITE_IF_EXISTS_OR_ADD
              header:
                key: retry-after
                value: "5"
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
        max_request_headers_kb: 60
        merge_slashes: true
        normalize_path: true
        path_with_escaped_slashes_action: KEEP_UNCHANGED
        request_headers_timeout: 30s
        scoped_routes:
          name: services
          rds_config_source:
            ads: {}
            resource_api_version: V3
          scope_key_builder:
            fragments:
            - header_value_extractor:
                index: 0
                name: x-pentad-service
          scoped_rds:
            scoped_rds_config_source:
              ads: {}
              resource_api_version: V3
        stat_prefix: gateway
        strip_trailing_host_dot: true
        upgrade_configs:
        - upgrade_type: websocket
        use_remote_address: true
    transport_socket:
      name: envoy.transport_sockets.tls
      typed_config:
        '@type': type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
        common_tls_context:
          alpn_protocols:
          - h2
          - http/1.1
          tls_certificate_sds_secret_configs:
          - name: public
            sds_config:
              path_config_source:
                path: ./public.json
              resource_api_version: V3
    transport_socket_connect_timeout: 30s
  name: gateway/0.0.0.0:8443?tls=./public.json&jwks=https://login.example.com/keys
