rule_files: [../alerts.yaml]
tests:
- interval: 1m
  input_series:
  - {series: 'pentad_server_recovery_plans{instance="a",plan="red",ready="False"}', values: 1x2 stale}
  - {series: 'pentad_server_recovery_plans{instance="b",plan="red",ready="False"}', values: 1x10 stale}
  - {series: 'pentad_server_recovery_plans{plan="good",ready="True"}', values: 1x70}
  - {series: 'pentad_server_recovery_plans{plan="blind",ready="Unknown"}', values: 1x70}
  - {series: 'pentad_server_recoveries{recovery="draft",mode="Drill",phase="Planned"}', values: 1x70}
  - {series: 'pentad_server_recoveries{recovery="out",mode="Disaster",phase="Planned"}', values: 1 stale}
  - {series: 'pentad_server_recoveries{recovery="out",mode="Disaster",phase="Held"}', values: _ 1 stale}
  - {series: 'pentad_server_recoveries{recovery="out",mode="Disaster",phase="Running"}', values: _ _ 1x68}
  promql_expr_test:
  - expr: &firing count by (alertname, plan, recovery) (ALERTS{alertstate="firing",alertname=~"Pentad(Recovery|Disaster).*"})
    eval_time: 0m
    exp_samples: [{labels: '{alertname="PentadDisasterProposed",recovery="out"}', value: 1}]
  - expr: *firing
    eval_time: 1m
    exp_samples: [{labels: '{alertname="PentadRecoveryHeld",recovery="out"}', value: 1}]
  - expr: *firing
    eval_time: 5m
    exp_samples: [{labels: '{alertname="PentadRecoveryPlanRed",plan="red"}', value: 1}]
  - expr: *firing
    eval_time: 60m
    exp_samples: [{labels: '{alertname="PentadRecoveryPlanUnproved",plan="blind"}', value: 1}]
- interval: 1m
  input_series:
  - {series: 'pentad_server_objects{kind="Entry",phase="Written"}', values: 1x9}
  - {series: 'pentad_server_objects{kind="Entry",phase="Writing"}', values: _ 1 stale}
  - {series: 'pentad_server_objects{kind="Entry",phase="Differs"}', values: _ _ 1x7}
  promql_expr_test:
  - {expr: &entries 'count(ALERTS{alertstate="firing",alertname="PentadEntryNotReady"})', eval_time: 2m, exp_samples: []}
  - {expr: *entries, eval_time: 3m, exp_samples: [{labels: '{}', value: 1}]}
- interval: 1m
  input_series:
  - {series: 'pentad_server_break_glass{instance="a",user="alice"}', values: 1 stale}
  - {series: 'pentad_server_break_glass{instance="b",user="alice"}', values: 1 stale}
  promql_expr_test:
  - {expr: &glass 'count(ALERTS{alertstate="firing",alertname="PentadBreakGlass"})', eval_time: 0m, exp_samples: [{labels: '{}', value: 1}]}
  - {expr: *glass, eval_time: 1m, exp_samples: []}
- interval: 1m
  input_series:
  - {series: 'pentad_server_audit_copy_failing{instance="a"}', values: 1 1 0x4}
  - {series: 'pentad_server_audit_skipped_records_total{instance="a"}', values: 0 0 0 7x3}
  promql_expr_test:
  - {expr: &audit 'count(ALERTS{alertstate="firing",alertname="PentadAuditCopyFails"})', eval_time: 1m, exp_samples: [{labels: '{}', value: 1}]}
  - {expr: *audit, eval_time: 2m, exp_samples: []}
  - {expr: *audit, eval_time: 4m, exp_samples: [{labels: '{}', value: 1}]}
- interval: 1m
  input_series:
  - {series: 'pentad_server_recovery_plans_unarmed{instance="a",plan="out"}', values: 1x15 stale}
  promql_expr_test:
  - {expr: &unarmed 'count(ALERTS{alertstate="firing",alertname="PentadRecoveryPlanUnarmed"})', eval_time: 14m, exp_samples: []}
  - {expr: *unarmed, eval_time: 15m, exp_samples: [{labels: '{}', value: 1}]}
  - {expr: *unarmed, eval_time: 16m, exp_samples: []}
- interval: 1m
  input_series:
  - {series: 'pentad_server_issuer_keys{instance="new"}', values: 0x11 1}
  - {series: 'pentad_server_issuer_keys_age_seconds{instance="cut"}', values: 0+60x11 0}
  promql_expr_test:
  - {expr: &keys 'count(ALERTS{alertstate="firing",alertname="PentadIssuerKeysStale"})', eval_time: 5m, exp_samples: [{labels: '{}', value: 1}]}
  - {expr: *keys, eval_time: 11m, exp_samples: [{labels: '{}', value: 2}]}
  - {expr: *keys, eval_time: 12m, exp_samples: []}
