# Unit tests for `promtool test rules`. In each, the member or job named "bad" must fire the alert. The one named "good"
# is just within the threshold, or recovers in time, and must never fire it.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: ConclaveNoLeader
    interval: 1m
    input_series:
      - {series: 'etcd_server_has_leader{job="conclave", instance="bad"}', values: 0x30}
      - {series: 'etcd_server_has_leader{job="conclave", instance="good"}', values: 1 0 1x28}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveNoLeader", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveSlowWalSync
    interval: 1m
    input_series:
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="conclave", instance="bad", le="0.008"}'
        values: 0+950x30
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="conclave", instance="bad", le="0.016"}'
        values: 0+1000x30
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="conclave", instance="bad", le="+Inf"}'
        values: 0+1000x30
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="conclave", instance="good", le="0.008"}'
        values: 0+990x30
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="conclave", instance="good", le="0.016"}'
        values: 0+1000x30
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="conclave", instance="good", le="+Inf"}'
        values: 0+1000x30
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveSlowWalSync", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclavePeerSendFailures
    interval: 1m
    input_series:
      - {series: 'etcd_network_peer_sent_failures_total{job="conclave", instance="bad"}', values: 0+5x30}
      - {series: 'etcd_network_peer_sent_failures_total{job="conclave", instance="good"}', values: 0x14 50x15}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclavePeerSendFailures", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveMemberDown
    interval: 1m
    input_series:
      - {series: 'up{job="conclave", instance="bad"}', values: 0x30}
      - {series: 'up{job="conclave", instance="good"}', values: 1 0 0 1x27}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveMemberDown", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveInsufficientMembers
    interval: 1m
    input_series:
      - {series: 'up{job="conclave-bad", instance="a"}', values: 1x30}
      - {series: 'up{job="conclave-bad", instance="b"}', values: 0x30}
      - {series: 'up{job="conclave-good", instance="a"}', values: 1x30}
      - {series: 'up{job="conclave-good", instance="b"}', values: 1x30}
      - {series: 'up{job="conclave-good", instance="c"}', values: 0x30}
      - {series: 'up{job="conclave-good", instance="learner"}', values: 0x30}
      - {series: 'etcd_server_is_learner{job="conclave-good", instance="learner"}', values: '1'}
    promql_expr_test:
      - expr: count by (job) (last_over_time(ALERTS{alertname="ConclaveInsufficientMembers", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{job="conclave-bad"}', value: 1}]

  - name: ConclaveNoTargets
    interval: 1m
    input_series:
      - {series: 'up{job="conclave-bad", instance="a"}', values: 1x5 stale}
      - {series: 'up{job="conclave-good", instance="a"}', values: 1x5 stale}
      - {series: 'up{job="conclave-good", instance="b"}', values: _x7 1x23}
    promql_expr_test:
      - expr: &no_targets count by (job) (last_over_time(ALERTS{alertname="ConclaveNoTargets", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{job="conclave-bad"}', value: 1}]

  - name: ConclaveNoTargets without any job
    interval: 1m
    input_series:
      - {series: 'up{job="other"}', values: 1x30}
    promql_expr_test:
      - {expr: *no_targets, eval_time: 30m, exp_samples: [{labels: '{}', value: 1}]}

  - name: ConclaveFrequentElections
    interval: 1m
    input_series:
      - {series: 'etcd_server_leader_changes_seen_total{job="conclave-bad", instance="a"}', values: 0+1x30}
      - {series: 'etcd_server_leader_changes_seen_total{job="conclave-good", instance="a"}', values: 1x8 2 3 4x20}
    promql_expr_test:
      - expr: count by (job) (last_over_time(ALERTS{alertname="ConclaveFrequentElections", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{job="conclave-bad"}', value: 1}]

  - name: ConclaveNoSpaceAlarm
    interval: 1m
    input_series:
      - {series: 'conclave_alarm_active{job="conclave-bad", instance="a", alarm="NOSPACE"}', values: 1x30}
      - {series: 'conclave_alarm_active{job="conclave-good", instance="a", alarm="NOSPACE"}', values: 0x30}
      - {series: 'conclave_alarm_active{job="conclave-good", instance="a", alarm="CORRUPT"}', values: 1x30}
    promql_expr_test:
      - expr: count by (job) (last_over_time(ALERTS{alertname="ConclaveNoSpaceAlarm", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{job="conclave-bad"}', value: 1}]

  - name: ConclaveCorruptAlarm
    interval: 1m
    input_series:
      - {series: 'conclave_alarm_active{job="conclave-bad", instance="a", alarm="CORRUPT"}', values: 1x30}
      - {series: 'conclave_alarm_active{job="conclave-good", instance="a", alarm="CORRUPT"}', values: 0x30}
      - {series: 'conclave_alarm_active{job="conclave-good", instance="a", alarm="NOSPACE"}', values: 1x30}
    promql_expr_test:
      - expr: count by (job) (last_over_time(ALERTS{alertname="ConclaveCorruptAlarm", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{job="conclave-bad"}', value: 1}]

  - name: ConclaveMemberStalled
    interval: 15s
    input_series:
      - {series: 'conclave_member_stalled{job="conclave", instance="bad", part="log"}', values: 0x120}
      - {series: 'conclave_member_stalled{job="conclave", instance="bad", part="store"}', values: 0x60 1x59}
      - {series: 'conclave_member_stalled{job="conclave", instance="good", part="log"}', values: 0x59 1 0x59}
      - {series: 'conclave_member_stalled{job="conclave", instance="good", part="replication"}', values: 1x20 0x99}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveMemberStalled", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveMemberNotCatchingUp
    interval: 1m
    input_series:
      - {series: 'conclave_member_stalled{job="conclave", instance="bad", part="replication"}', values: 0x10 1x19}
      - {series: 'conclave_member_stalled{job="conclave", instance="good", part="replication"}', values: 1x5 0x24}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveMemberNotCatchingUp", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveMemberDiverged
    interval: 1m
    input_series:
      - {series: 'conclave_member_diverged{job="conclave", instance="bad"}', values: 1x30}
      - {series: 'conclave_member_diverged{job="conclave", instance="good"}', values: 0x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveMemberDiverged", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveDuplicateMember
    interval: 1m
    input_series:
      - {series: 'conclave_peer_duplicate_id_total{job="conclave", instance="bad"}', values: 0x15 1+1x14}
      - {series: 'conclave_peer_duplicate_id_total{job="conclave", instance="good"}', values: 7x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveDuplicateMember", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveQuotaNearlyFull
    interval: 1m
    input_series:
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="conclave", instance="bad"}', values: 81x30}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="conclave", instance="good"}', values: 79x30}
      - {series: 'etcd_server_quota_backend_bytes{job="conclave", instance="bad"}', values: 100x30}
      - {series: 'etcd_server_quota_backend_bytes{job="conclave", instance="good"}', values: 100x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveQuotaNearlyFull", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveDiskNearlyFull
    interval: 1m
    input_series:
      - series: 'conclave_disk_available_bytes{job="conclave", instance="bad", directory="data"}'
        values: 3000000000x30
      - series: 'conclave_disk_available_bytes{job="conclave", instance="good", directory="data"}'
        values: 5000000000x30
      - series: 'conclave_disk_available_bytes{job="conclave", instance="bad", directory="wal"}'
        values: 1000000000x30
      - series: 'conclave_disk_available_bytes{job="conclave", instance="good", directory="wal"}'
        values: 2000000000x30
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="conclave", instance="bad"}', values: 2000000000x30}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="conclave", instance="good"}', values: 2000000000x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveDiskNearlyFull", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 2}]

  - name: ConclaveApplyBacklog
    interval: 1m
    input_series:
      - {series: 'etcd_server_proposals_committed_total{job="conclave", instance="bad"}', values: 1001+500x30}
      - {series: 'etcd_server_proposals_committed_total{job="conclave", instance="good"}', values: 1000+500x30}
      - {series: 'etcd_server_proposals_applied_total{job="conclave", instance="bad"}', values: 0+500x30}
      - {series: 'etcd_server_proposals_applied_total{job="conclave", instance="good"}', values: 0+500x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveApplyBacklog", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveBackupOverdue
    interval: 1m
    input_series:
      - {series: 'conclave_backup_last_success_timestamp_seconds{job="conclave", instance="bad"}', values: 0x30}
      - {series: 'conclave_backup_last_success_timestamp_seconds{job="conclave", instance="good"}', values: 0+60x30}
      - {series: 'conclave_backup_interval_seconds{job="conclave", instance="bad"}', values: 60x30}
      - {series: 'conclave_backup_interval_seconds{job="conclave", instance="good"}', values: 60x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveBackupOverdue", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveBackupFailing
    interval: 1m
    input_series:
      - {series: 'conclave_backup_failures_total{job="conclave", instance="bad"}', values: 0+1x30}
      - {series: 'conclave_backup_failures_total{job="conclave", instance="good"}', values: 0x10 1x19}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveBackupFailing", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveBackupJobOverdue
    interval: 1m
    input_series:
      - {series: 'conclave_backup_job_last_success_timestamp_seconds{job="conclave", instance="a", name="bad"}', values: 60x50}
      - {series: 'conclave_backup_job_last_success_timestamp_seconds{job="conclave", instance="a", name="good"}', values: 0+60x50}
      - {series: 'conclave_backup_job_last_success_timestamp_seconds{job="conclave", instance="stale", name="good"}', values: 0x50}
      - {series: 'conclave_backup_job_interval_seconds{job="conclave", instance="a", name="bad"}', values: 60x50}
      - {series: 'conclave_backup_job_interval_seconds{job="conclave", instance="a", name="good"}', values: 60x50}
    promql_expr_test:
      - expr: count by (name) (last_over_time(ALERTS{alertname="ConclaveBackupJobOverdue", alertstate="firing"}[1h]))
        eval_time: 50m
        exp_samples: [{labels: '{name="bad"}', value: 1}]

  - name: ConclaveNoBackups
    interval: 4m
    input_series:
      - {series: 'conclave_store_wal_bytes{job="conclave-bad"}', values: 1x400}
      - {series: 'conclave_store_wal_bytes{job="conclave-job"}', values: 1x400}
      - {series: 'conclave_store_wal_bytes{job="conclave-member"}', values: 1x400}
      - {series: 'conclave_backup_job_interval_seconds{job="conclave-job"}', values: 60x400}
      - {series: 'conclave_backup_interval_seconds{job="conclave-member"}', values: 60x400}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ConclaveNoBackups", alertstate="firing"})
        eval_time: 26h
        exp_samples: [{labels: '{job="conclave-bad"}', value: 1}]

  - name: ConclaveCertificateExpiring
    interval: 1m
    input_series:
      - {series: 'conclave_tls_expiry_timestamp_seconds{job="conclave", instance="bad"}', values: 1200000x30}
      - {series: 'conclave_tls_expiry_timestamp_seconds{job="conclave", instance="good"}', values: 1300000x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveCertificateExpiring", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveCertificateReloadFailing
    interval: 1m
    input_series:
      - {series: 'conclave_tls_reload_failing{job="conclave", instance="bad"}', values: 1x30}
      - {series: 'conclave_tls_reload_failing{job="conclave", instance="good"}', values: 0 1 1 0x27}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveCertificateReloadFailing", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveFileDescriptorsLow
    interval: 1m
    input_series:
      - {series: 'os_fd_used{job="conclave", instance="bad"}', values: 71x30}
      - {series: 'os_fd_used{job="conclave", instance="good"}', values: 69x30}
      - {series: 'os_fd_limit{job="conclave", instance="bad"}', values: 100x30}
      - {series: 'os_fd_limit{job="conclave", instance="good"}', values: 100x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveFileDescriptorsLow", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveAuditRecordsLost
    interval: 1m
    input_series:
      - {series: 'conclave_audit_records_lost_total{job="conclave", instance="bad"}', values: 0x15 1x14}
      - {series: 'conclave_audit_records_lost_total{job="conclave", instance="good"}', values: 7x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveAuditRecordsLost", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveLogFileFailing
    interval: 1m
    input_series:
      - {series: 'conclave_log_files_failing{job="conclave", instance="bad"}', values: 1x30}
      - {series: 'conclave_log_files_failing{job="conclave", instance="good"}', values: 0 1 1 0x27}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveLogFileFailing", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveGatewayStale
    interval: 1m
    input_series:
      - {series: 'conclave_gateway_staleness_seconds{job="gateway", instance="bad"}', values: 0+60x30}
      - {series: 'conclave_gateway_staleness_seconds{job="gateway", instance="good"}', values: 0 30 90 0x27}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveGatewayStale", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveInstancesLost
    interval: 1m
    input_series:
      # A service has no series before its first loss.
      - {series: 'conclave_gateway_lost_instances{job="open", instance="a", service_name="pay"}', values: _x10 1x9 stale}
      - {series: 'conclave_gateway_lost_instances{job="open", instance="b", service_name="pay"}', values: _x10 1x9 stale}
      - {series: 'conclave_gateway_lost_instances{job="open", instance="a", service_name="earlier"}', values: 1x8 stale}
      - {series: 'conclave_gateway_lost_instances{job="open", instance="a"}', values: 0x30}
      - {series: 'conclave_gateway_lost_instances{job="secure", instance="c"}', values: 0x9 1x9 0x10}
    promql_expr_test:
      - expr: count by (job, service_name) (ALERTS{alertname="ConclaveInstancesLost", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{job="open", service_name="pay"}', value: 1}, {labels: '{job="secure"}', value: 1}]

  - name: ConclaveInstancesUnprobed
    interval: 1m
    input_series:
      - {series: 'conclave_gateway_unprobed_instances{job="gateway", instance="bad"}', values: 1x30}
      - {series: 'conclave_gateway_unprobed_instances{job="gateway", instance="good"}', values: 0 2500 0x28}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveInstancesUnprobed", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveConfigRejected
    interval: 1m
    input_series:
      - {series: 'conclave_client_config_rejected{instance="bad"}', values: 1x30}
      - {series: 'conclave_client_config_rejected{instance="good"}', values: 0 1 1 0x27}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveConfigRejected", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveViewStale
    interval: 1m
    input_series:
      - {series: 'conclave_client_config_staleness_seconds{instance="bad", prefix="p/"}', values: 0+60x30}
      - {series: 'conclave_client_discovery_staleness_seconds{instance="bad", service="s"}', values: 0+60x30}
      - {series: 'conclave_client_config_staleness_seconds{instance="good", prefix="p/"}', values: 0 60 120 0x27}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveViewStale", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 2}]

  - name: ConclaveInstanceOutOfRotation
    interval: 1m
    input_series:
      - {series: 'conclave_client_registrations{instance="bad", state="registering"}', values: 1x30}
      - {series: 'conclave_client_registrations{instance="bad", state="displaced"}', values: 1x30}
      - {series: 'conclave_client_registration_health{instance="bad", health="critical"}', values: 1x30}
      - {series: 'conclave_client_registrations{instance="good", state="draining"}', values: 1x30}
      - {series: 'conclave_client_registration_health{instance="good", health="critical"}', values: 1 1 0x28}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveInstanceOutOfRotation", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 3}]

  - name: ConclaveNoUsableInstance
    interval: 1m
    input_series:
      - {series: 'conclave_client_usable_instances{instance="bad"}', values: 0x30}
      - {series: 'conclave_client_usable_instances{instance="good"}', values: 1 0 1x28}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveNoUsableInstance", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ConclaveLockHeldLong
    interval: 1m
    input_series:
      - {series: 'conclave_client_lock_oldest_hold_seconds{instance="bad", kind="mutex"}', values: 0+60x30}
      - {series: 'conclave_client_lock_oldest_hold_seconds{instance="good", kind="mutex"}', values: 300x30}
      - {series: 'conclave_client_lock_oldest_hold_seconds{instance="good", kind="leadership"}', values: 0+60x30}
    promql_expr_test:
      - expr: count by (instance) (last_over_time(ALERTS{alertname="ConclaveLockHeldLong", alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
