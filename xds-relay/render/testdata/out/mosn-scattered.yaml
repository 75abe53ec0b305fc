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
      load_balancing_weight: 128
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
  name: orders:rpc
  type: EDS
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
  name: orders:rpc/rz01.hz-a
  type: EDS
- '@type': type.googleapis.com/envoy.config.route.v3.RouteConfiguration
  metadata:
    filter_metadata:
      pentad.dev:
        since: "8"
  name: orders:rpc
  virtual_hosts:
  - domains:
    - '*'
    name: orders:rpc
    routes:
    - match:
        headers:
        - exact_match: rz01.hz-a
          name: x-pentad-cell
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:26)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:26)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:26)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:26)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:26)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:26)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:26)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:26)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:26)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:28)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:28)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:28)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:28)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:28)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:28)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:28)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:28)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:28)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:30)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:30)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:30)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:30)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:30)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:30)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:30)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:30)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:30)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:32)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:32)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:32)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:32)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:32)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:32)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:32)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:32)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:32)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:34)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:34)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:34)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:34)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:34)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:34)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:34)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:34)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:34)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:36)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:36)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:36)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:36)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:36)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:36)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:36)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:36)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:36)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:38)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:38)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:38)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:38)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:38)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:38)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:38)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:38)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:38)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:40)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:40)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:40)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:40)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:40)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:40)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:40)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:40)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:40)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:42)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:42)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:42)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:42)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:42)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:42)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:42)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:42)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:42)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:44)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:44)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:44)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:44)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:44)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:44)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:44)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:44)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:44)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:46)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:46)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:46)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:46)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:46)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:46)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:46)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:46)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:46)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:48)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:48)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:48)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:48)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:48)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:48)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:48)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:48)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:48)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:50)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:50)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:50)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:50)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:50)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:50)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:50)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:50)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:50)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:52)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:52)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:52)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:52)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:52)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:52)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:52)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:52)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:52)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:54)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:54)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:54)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:54)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:54)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:54)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:54)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:54)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:54)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:56)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:56)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:56)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:56)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:56)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:56)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:56)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:56)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:56)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:58)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:58)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:58)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:58)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:58)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:58)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:58)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:58)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:58)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:60)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:60)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:60)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:60)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:60)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:60)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:60)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:60)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:60)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:62)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:62)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:62)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:62)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:62)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:62)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:62)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:62)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:62)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:64)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:64)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:64)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:64)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:64)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:64)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:64)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:64)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:64)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:66)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:66)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:66)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:66)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:66)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:66)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:66)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:66)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:66)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:68)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:68)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:68)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:68)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:68)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:68)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:68)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:68)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:68)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:70)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:70)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:70)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:70)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:70)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:70)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:70)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:70)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:70)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:72)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:72)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:72)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:72)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:72)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:72)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:72)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:72)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:72)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:74)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:74)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:74)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:74)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:74)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:74)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:74)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:74)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:74)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:76)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:76)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:76)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:76)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:76)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:76)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:76)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:76)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:76)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:78)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:78)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:78)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:78)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:78)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:78)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:78)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:78)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:78)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:80)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:80)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:80)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:80)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:80)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:80)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:80)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:80)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:80)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:82)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:82)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:82)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:82)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:82)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:82)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:82)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:82)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:82)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:84)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:84)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:84)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:84)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:84)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:84)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:84)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:84)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:84)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:86)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:86)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:86)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:86)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:86)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:86)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:86)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:86)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:86)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:8[8-9]|9\d)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:8[8-9]|9\d)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:8[8-9]|9\d)$
        safe_regex:
          regex: ^(?:/shop\.Catalog/(?:.*)|/shop\.Orders/(?:get|list))$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:8[8-9]|9\d)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:.*)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:8[8-9]|9\d)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: method
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:8[8-9]|9\d)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: ^(?:get|list)$
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:8[8-9]|9\d)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: GET
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:8[8-9]|9\d)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - exact_match: HEAD
          name: :method
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:8[8-9]|9\d)$
        safe_regex:
          regex: ^(?:/orders/[^/?]+)$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - direct_response:
        status: 409
      match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4]|26|28|30|32|34|36|38|40|42|44|46|48|50|52|54|56|58|60|62|64|66|68|70|72|74|76|78|80|82|84|86|8[8-9]|9\d)$
        prefix: ""
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:25|27|29|31|33|35|37|39|41|43|45|47|49|51|53|55|57|59|61|63|65|67|69|71|73|75|77|79|81|83|85|87)$
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - direct_response:
        status: 409
      match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|[1-9]\d)$
        prefix: ""
    - direct_response:
        status: 400
      match:
        prefix: ""
