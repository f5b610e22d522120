# For `promtool test rules`: each alert fires for the sick node, and none for the one that is well.
rule_files: [../packaging/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="lockstep",instance="sick"}', values: 0+0x60}
      - {series: 'up{job="lockstep",instance="well"}', values: 1+0x60}
      - {series: 'lockstep_findings{instance="sick",severity="critical"}', values: 1+0x60}
      - {series: 'lockstep_findings{instance="well",severity="critical"}', values: 0+0x59 1}
      - {series: 'lockstep_findings{instance="sick",severity="warning"}', values: 1+0x60}
      - {series: 'lockstep_findings{instance="well",severity="warning"}', values: 0+0x55 1+0x5}
      - {series: 'lockstep_term{instance="sick"}', values: 1+1x60}
      - {series: 'lockstep_term{instance="well"}', values: 1+0x55 2+0x5}
      - {series: 'lockstep_term{instance="moving"}', values: 1+0x52 2 1 3 1 2 1 3 1}
      - {series: 'lockstep_successions{instance="sick"}', values: 0+0x60}
      - {series: 'lockstep_successions{instance="well"}', values: 0+0x60}
      - {series: 'lockstep_successions{instance="moving"}', values: 0+0x52 1+1x7}
      - {series: 'lockstep_uptime_seconds{instance="sick"}', values: 0+60x55 1 61 1 61 1}
      - {series: 'lockstep_uptime_seconds{instance="well"}', values: 0+60x55 0+60x5}
      - {series: 'lockstep_wal_fsync_duration_seconds_bucket{instance="sick",le="0.256"}', values: 0+9x60}
      - {series: 'lockstep_wal_fsync_duration_seconds_bucket{instance="sick",le="+Inf"}', values: 0+9x60}
      - {series: 'lockstep_wal_fsync_duration_seconds_bucket{instance="well",le="0.004"}', values: 0+9x60}
      - {series: 'lockstep_wal_fsync_duration_seconds_bucket{instance="well",le="+Inf"}', values: 0+9x60}
      - {series: 'lockstep_disk_free_bytes{instance="sick"}', values: 100-1x60}
      - {series: 'lockstep_disk_free_bytes{instance="well"}', values: 10000-1x60}
      - {series: 'lockstep_requests_indeterminate_total{instance="sick"}', values: 0+1x60}
      - {series: 'lockstep_requests_indeterminate_total{instance="well"}', values: 0+0x57 9+0x3}
      - {series: 'lockstep_request_duration_seconds_bucket{instance="sick",le="0.524288"}', values: 0+9x60}
      - {series: 'lockstep_request_duration_seconds_bucket{instance="sick",le="+Inf"}', values: 0+9x60}
      - {series: 'lockstep_request_duration_seconds_bucket{instance="well",le="0.004096"}', values: 0+9x60}
      - {series: 'lockstep_request_duration_seconds_bucket{instance="well",le="+Inf"}', values: 0+9x60}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{instance="sick"}', value: 9}]
  # One node of the cluster that is well was down during the backup.
  - interval: 1m
    input_series:
      - {series: 'lockstep_last_backup_timestamp_seconds{job="sick",instance="1"}', values: 60+0x1700}
      - {series: 'lockstep_last_backup_timestamp_seconds{job="well",instance="1"}', values: 60+0x1700}
      - {series: 'lockstep_last_backup_timestamp_seconds{job="well",instance="2"}', values: 86400+0x1700}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertstate="firing"})
        eval_time: 28h
        exp_samples: [{labels: '{job="sick"}', value: 1}]
  - interval: 4m
    input_series:
      - {series: 'lockstep_scrub_unrepaired_files{instance="sick"}', values: 1+0x1100}
      - {series: 'lockstep_scrub_unrepaired_files{instance="well"}', values: 0+0x1093 1+0x7}
      - {series: 'lockstep_scrub_last_pass_timestamp_seconds{instance="sick"}', values: 60+0x1100}
      - {series: 'lockstep_scrub_last_pass_timestamp_seconds{instance="well"}', values: 0+0x1100}
      - {series: 'lockstep_uptime_seconds{instance="sick"}', values: 0+240x1100}
      - {series: 'lockstep_uptime_seconds{instance="well"}', values: 60+0x1100}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 73h
        exp_samples: [{labels: '{instance="sick"}', value: 2}]
