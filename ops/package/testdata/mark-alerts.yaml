rule_files: [../alerts.yaml]
tests:
- interval: 1m
  input_series:
  - {series: 'envoy_pentad_calls_total{service="shop",outcome="MARK_MISSING"}', values: 1 2x9}
  - {series: 'pentad_guard_refused_total{service="shop",reason="MARK_MISSING"}', values: 0x10}
  - {series: 'pentad_guard_refused_total{service="orders",reason="MARK_MISSING"}', values: 0 1x9}
  - {series: 'pentad_guard_refused_total{service="pay",reason="FROZEN"}', values: 0+5x10}
  promql_expr_test:
  - expr: &firing count by (service) (ALERTS{alertstate="firing",alertname="PentadReservedKeyRefused"})
    eval_time: 1m
    exp_samples: [{labels: '{service="shop"}', value: 1}, {labels: '{service="orders"}', value: 1}]
  - expr: *firing
    eval_time: 10m
    exp_samples: []
