# Input for "promtool test rules". These cases last for days, so they evaluate the rules less often than alerts_test.yml.
rule_files: [alerts.yml]
evaluation_interval: 5m
tests:
  # Node a never makes a backup. Node b makes one after an hour, and is lost soon after. Another cluster keeps making them.
  - interval: 1h
    input_series:
      - {series: 'sqsd_last_backup_timestamp_seconds{instance="a"}', values: 0x28}
      - {series: 'sqsd_last_backup_timestamp_seconds{instance="b"}', values: 0 3600}
      - {series: 'sqsd_last_backup_timestamp_seconds{instance="c", job="other"}', values: 0+3600x28}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 26h30m
      - expr: count(ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 27h10m
        exp_samples: [{labels: "{}", value: 1}]
  # Both schedules stop after two days. The alert follows their intervals, and lasts beyond the 26 hours of its fixed limit.
  - interval: 1m
    input_series:
      - {series: 'sqsd_last_backup_timestamp_seconds{job="minutely"}', values: 0+60x2880 172800x1800}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 48h15m
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 48h25m
        exp_samples: [{labels: '{job="minutely"}', value: 1}]
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 78h
        exp_samples: [{labels: '{job="minutely"}', value: 1}]
  - interval: 1h
    input_series:
      - {series: 'sqsd_last_backup_timestamp_seconds{job="hourly"}', values: 0+3600x48 172800x30}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 51h15m
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 51h40m
        exp_samples: [{labels: '{job="hourly"}', value: 1}]
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 73h30m
        exp_samples: [{labels: '{job="hourly"}', value: 1}]
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 78h
        exp_samples: [{labels: '{job="hourly"}', value: 1}]
  # A schedule that pauses every night.
  - interval: 1h
    input_series:
      - series: 'sqsd_last_backup_timestamp_seconds{job="daytime"}'
        values: 0+3600x11 39600x11 86400+3600x11 126000x11 172800+3600x11 212400x11
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 71h
  # A cluster that starts at 27h has two hours for its first backup.
  - interval: 1m
    input_series:
      - {series: 'sqsd_last_backup_timestamp_seconds{job="new"}', values: _x1620 0x140}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 28h55m
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="SqsdBackupOverdue"})
        eval_time: 29h10m
        exp_samples: [{labels: '{job="new"}', value: 1}]
