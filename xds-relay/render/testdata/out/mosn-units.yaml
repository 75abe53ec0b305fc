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
          regex: ^/orders/[^/]+$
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
          regex: ^/orders/[^/]+$
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - exact_match: GET
          name: :method
        prefix: /shop.Catalog/
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - exact_match: HEAD
          name: :method
        prefix: /shop.Catalog/
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        prefix: /shop.Catalog/
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: method
          safe_regex_match:
            regex: .
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - name: service
          safe_regex_match:
            regex: ^shop\.Catalog(?::|$)
        - name: sofa_head_method_name
          safe_regex_match:
            regex: .
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - exact_match: GET
          name: :method
        path: /shop.Orders/get
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - exact_match: HEAD
          name: :method
        path: /shop.Orders/get
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - name: content-type
          safe_regex_match:
            regex: ^application/grpc
        path: /shop.Orders/get
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - exact_match: get
          name: method
        prefix: ""
      route:
        cluster: orders:rpc/rz01.hz-a
        retry_policy:
          num_retries: 7
        timeout: 86400s
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:[0-9]|1\d|2[0-4])$
        - name: service
          safe_regex_match:
            regex: ^shop\.Orders(?::|$)
        - exact_match: get
          name: sofa_head_method_name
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
            regex: ^(?:[0-9]|1\d|2[0-4])$
        prefix: ""
    - match:
        headers:
        - name: x-pentad-shard
          safe_regex_match:
            regex: ^(?:2[5-9]|[3-9]\d)$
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
