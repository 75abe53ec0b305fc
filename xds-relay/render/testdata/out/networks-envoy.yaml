resources:
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz01.hz-a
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
  cluster_name: orders:grpc/rz01.sh-a
- '@type': type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment
  cluster_name: orders:grpc/rz02.sh-a
  endpoints:
  - lb_endpoints:
    - endpoint:
        address:
          socket_address:
            address: 10.9.0.1
            port_value: 15080
      metadata:
        filter_metadata:
          pentad.dev:
            x-pentad-cell: rz02.sh-a
            x-pentad-service: orders:9000
    load_balancing_weight: 1000000
    locality:
      region: shanghai
      sub_zone: sh-a
      zone: sh-a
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
  metadata:
    filter_metadata:
      pentad.dev:
        cell: rz01.hz-a
        center: hz-a
        unit: rz01
  name: orders:grpc/rz01.hz-a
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
  metadata:
    filter_metadata:
      pentad.dev:
        cell: rz01.sh-a
        center: sh-a
        unit: rz01
  name: orders:grpc/rz01.sh-a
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
  metadata:
    filter_metadata:
      pentad.dev:
        cell: rz02.sh-a
        center: sh-a
        unit: rz02
  name: orders:grpc/rz02.sh-a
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
  metadata:
    filter_metadata:
      pentad.dev:
        since: "8"
  name: orders:grpc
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
          service: orders
    name: orders:grpc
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
        cluster: orders:grpc/rz01.hz-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-cell
          string_match:
            exact: rz01.sh-a
        prefix: ""
      route:
        cluster: orders:grpc/rz01.sh-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-cell
          string_match:
            exact: rz02.sh-a
        prefix: ""
      route:
        cluster: orders:grpc/rz02.sh-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "50"
        prefix: ""
      route:
        cluster: orders:grpc/rz01.hz-a
        timeout: 0s
    - match:
        headers:
        - name: x-pentad-shard
          range_match:
            end: "99"
            start: "50"
        prefix: ""
      route:
        cluster: orders:grpc/rz02.sh-a
        timeout: 0s
    - match:
        grpc: {}
        headers:
        - name: x-pentad-shard
          range_match:
            end: "100"
            start: "99"
        prefix: ""
      metadata:
        filter_metadata:
          pentad.dev:
            cell: rz02.sh-a
            center: sh-a
            unit: rz02
      response_headers_to_add:
      - append_action: OVERWRITE_IF_EXISTS_OR_ADD
        header:
          key: x-pentad-reason
          value: FROZEN
      route:
        cluster: orders:grpc/rz02.sh-a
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
            start: "99"
        prefix: ""
      metadata:
        filter_metadata:
          pentad.dev:
            cell: rz02.sh-a
            center: sh-a
            unit: rz02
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
        cluster: orders:grpc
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
        cluster: orders:grpc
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
  route_configuration_name: orders:grpc
- '@type': type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration
  key:
    fragments:
    - string_key: orders:9000
  name: orders:9000
  route_configuration_name: orders:grpc
