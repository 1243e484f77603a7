# Alert rules for Conclave. The thresholds are starting points. Run `promtool test rules alerts_test.yml` after a change.
groups:
  - name: conclave
    rules:
      - alert: ConclaveNoLeader
        expr: etcd_server_has_leader{job=~"conclave.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has no leader and serves no writes or linearizable reads.'
          action: >-
            Run conclavectl doctor. Start the stopped members, or repair the network between them. If a majority is lost
            permanently, see "Quorum loss" in docs/operate/backup.md.

      - alert: ConclaveSlowWalSync
        expr: >-
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~"conclave.*"}[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The 99th percentile of Raft log syncs on {{ $labels.instance }} is {{ $value | humanizeDuration }}, over 10
            ms.
          action: Reduce competing I/O, or move the log to a faster disk with --wal-dir.

      - alert: ConclavePeerSendFailures
        expr: rate(etcd_network_peer_sent_failures_total{job=~"conclave.*"}[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} keeps failing to send messages to member {{ $labels.To }}.'
          action: >-
            Find that ID in conclavectl member list. Check that the member runs and that its peer URL is reachable; the
            log of the sender names the cause.

      - alert: ConclaveMemberDown
        expr: up{job=~"conclave.*"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} does not respond to scrapes.'
          action: Read its log and restart it. If its data is lost, see "Replace a failed member" in docs/operate/cluster.md.

      - alert: ConclaveInsufficientMembers
        expr: >-
          avg by (job) (up{job=~"conclave.*"} unless on (job, instance) last_over_time(etcd_server_is_learner[1d]) == 1)
          <= 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No majority of the voters of {{ $labels.job }} responds to scrapes.
          action: Start the stopped members. If a majority is lost permanently, see "Quorum loss" in docs/operate/backup.md.

      # Service discovery drops targets instead of marking them down, which silences every other rule.
      - alert: ConclaveNoTargets
        expr: >-
          group by (job) (last_over_time(up{job=~"conclave.*"}[1d])) unless group by (job) (up{job=~"conclave.*"})
          or on () absent(up{job=~"conclave.*"})
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has no scrape targets for {{ or $labels.job "Conclave" }}.
          action: Check that the members exist and that service discovery finds them.

      - alert: ConclaveFrequentElections
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job=~"conclave.*"}[15m])) > 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} changed its leader more than four times in 15 minutes.'
          action: Check disk latency, peer round-trip time and CPU load. On a slow network, raise --election-timeout.

      - alert: ConclaveNoSpaceAlarm
        expr: max by (job) (conclave_alarm_active{alarm="NOSPACE"}) == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has a NOSPACE alarm and rejects writes that need space.'
          action: >-
            Delete keys and run conclavectl compaction, free disk space, or raise --quota-backend-bytes. See "Alarms" in
            docs/operate/maintenance.md.

      - alert: ConclaveCorruptAlarm
        expr: max by (job) (conclave_alarm_active{alarm="CORRUPT"}) == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has a CORRUPT alarm.'
          action: >-
            Run conclavectl doctor, which names the member and the remedy. See "Compare members" in docs/operate/monitoring.md.

      - alert: ConclaveMemberStalled
        expr: max without (part) (conclave_member_stalled{part!="replication"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} is running, but its Raft log or its store makes no progress.'
          action: Run conclavectl doctor and check the member's disks. See "A stalled member" in docs/operate/monitoring.md.

      - alert: ConclaveMemberNotCatchingUp
        expr: max without (part) (conclave_member_stalled) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has not caught up with the leader for 10 minutes.'
          action: >-
            Unless it is receiving a large snapshot, check its disks and its connections to the leader. See "A stalled member" in
            docs/operate/monitoring.md.

      - alert: ConclaveMemberDiverged
        expr: conclave_member_diverged == 1
        labels: {severity: critical}
        annotations:
          summary: The data of {{ $labels.instance }} differs from that of the majority, and it has stopped serving.
          action: Replace the member and check its hardware. See "A diverged member" in docs/operate/monitoring.md.

      - alert: ConclaveDuplicateMember
        expr: increase(conclave_peer_duplicate_id_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} is connected to two processes that use the member ID {{ $labels.From }}.'
          action: Stop both processes and replace the member. See "Copy or move a data directory" in docs/operate/cluster.md.

      - alert: ConclaveQuotaNearlyFull
        expr: etcd_mvcc_db_total_size_in_use_in_bytes{job=~"conclave.*"} / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota.'
          action: Run conclavectl compaction, set --auto-compaction-retention, or raise --quota-backend-bytes.

      - alert: ConclaveDiskNearlyFull
        expr: >-
          conclave_disk_available_bytes < 2^30 or conclave_disk_available_bytes{directory="data"} < ignoring (directory)
          group_left 2 * etcd_mvcc_db_total_size_in_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of the {{ $labels.directory }} directory of {{ $labels.instance }} has only {{ $value |
            humanize1024 }}B free.
          action: Free or add disk space. Keep 1 GiB free, and twice the database size for snapshots.

      - alert: ConclaveApplyBacklog
        expr: etcd_server_proposals_committed_total{job=~"conclave.*"} - etcd_server_proposals_applied_total > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has {{ $value }} committed entries that it has not applied.'
          action: >-
            Look for "slow apply" in its log. Reduce the write load, or give the member a faster disk or more CPU.

      - alert: ConclaveBackupOverdue
        expr: time() - conclave_backup_last_success_timestamp_seconds > 2 * conclave_backup_interval_seconds
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has completed no backup for two intervals.'
          action: Look for "backup failed" in its log, and check that the disk of --backup-dir responds.

      - alert: ConclaveBackupFailing
        expr: increase(conclave_backup_failures_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Backups of {{ $labels.instance }} keep failing.
          action: Fix the cause that "backup failed" names in its log. The member retries by itself.

      # The members report the job's last success, so this also fires when the job no longer runs.
      - alert: ConclaveBackupJobOverdue
        expr: >-
          abs(time() - max by (job, name) (conclave_backup_job_last_success_timestamp_seconds))
          > 2 * max by (job, name) (conclave_backup_job_interval_seconds)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: >-
            The backup job {{ $labels.name }} of {{ $labels.job }} has completed no backup
            {{ if gt $value 1e9 }}yet{{ else }}for {{ $value | humanizeDuration }}{{ end }}.
          action: >-
            Check that conclavectl backup run is scheduled, and read its log. If the job is retired, delete the key
            __backups/{{ $labels.name }}.

      # A job that has never reached the cluster has no record there, and neither has one whose cluster lost its data.
      - alert: ConclaveNoBackups
        expr: >-
          group by (job) (conclave_store_wal_bytes) unless group by (job) (conclave_backup_job_interval_seconds)
          unless group by (job) (conclave_backup_interval_seconds)
        for: 25h
        labels: {severity: warning}
        annotations:
          summary: No backup job or member of {{ $labels.job }} reports backups.
          action: Read the backup job's log, or set up a job; see docs/operate/backup.md.

      - alert: ConclaveCertificateExpiring
        expr: conclave_tls_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: >-
            The {{ $labels.file }} file of the {{ $labels.port }} port of {{ $labels.instance }} expires within 14 days,
            or has expired.
          action: Replace the file; no restart is needed. See "Rotation" in docs/operate/tls.md.

      - alert: ConclaveCertificateReloadFailing
        expr: conclave_tls_reload_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot load a changed TLS file of its {{ $labels.port }} port.'
          action: Fix the file that the log names before the member restarts. The previous version is still active.

      - alert: ConclaveFileDescriptorsLow
        expr: os_fd_used{job=~"conclave.*"} / os_fd_limit > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.'
          action: Raise the open file limit, or find the client that keeps so many connections open.

      - alert: ConclaveAuditRecordsLost
        expr: increase(conclave_audit_records_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} could not write some audit records.'
          action: Check the free space, permissions and latency of the disk of --audit-log.

      - alert: ConclaveLogFileFailing
        expr: conclave_log_files_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot write a log file, and logs to standard error instead.'
          action: Check the free space and permissions of the files in --log-outputs. The member retries by itself.

      - alert: ConclaveGatewayStale
        expr: conclave_gateway_staleness_seconds > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The gateway {{ $labels.instance }} cannot follow the cluster, and serves stale data or errors.'
          action: Run conclavectl doctor, and check the gateway's log for connection and permission errors.

      # Every gateway reports the same losses.
      - alert: ConclaveInstancesLost
        expr: max by (job, service_name) (conclave_gateway_lost_instances) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value }} instance(s){{ with $labels.service_name }} of {{ . }}{{ end }} expired without draining in the
            last 10 minutes.
          action: Find the service and ID in a gateway's log. Check whether the instance crashed or cannot reach the cluster.

      - alert: ConclaveInstancesUnprobed
        expr: conclave_gateway_unprobed_instances > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'The gateway {{ $labels.instance }} reports {{ $value }} instance(s) whose active checks do not run.'
          action: >-
            Run a gateway whose --check-networks contains their addresses, or add one if the gateways are overloaded.
            Until then, the instances are critical if probed ones of their service pass, and otherwise keep their last health.

      # The remaining rules use the metrics of applications, in any job.
      - alert: ConclaveConfigRejected
        expr: >-
          conclave_client_config_rejected == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} rejects the live configuration of {{ $labels.prefix }}.'
          action: >-
            Read the reason in conclavectl config status or in the log of the instance. Publish a correction, or roll back.

      - alert: ConclaveViewStale
        expr: >-
          conclave_client_config_staleness_seconds > 60 or conclave_client_discovery_staleness_seconds > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} gets no changes of {{ $labels.prefix }}{{ $labels.service }}.'
          action: >-
            Check its connection to the cluster and its permissions. Its log names the cause.

      - alert: ConclaveInstanceOutOfRotation
        expr: >-
          conclave_client_registrations{state=~"registering|displaced"} > 0
          or conclave_client_registration_health{health="critical"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The instance of {{ $labels.service }} on {{ $labels.instance }} is {{ $labels.state }}{{ $labels.health }}.'
          action: >-
            Read its log. Repair the failing health check or the connection, or give a displaced instance its own ID.

      - alert: ConclaveNoUsableInstance
        expr: >-
          conclave_client_usable_instances == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has no usable instance of {{ $labels.service }} to call.'
          action: >-
            Run conclavectl service show for that service. Start or repair its instances, or check the filter of the caller.

      - alert: ConclaveLockHeldLong
        expr: >-
          conclave_client_lock_oldest_hold_seconds{kind!~"leadership|barrier"} > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has held a {{ $labels.kind }} for {{ $value | humanizeDuration }}.'
          action: >-
            Find a lock with conclavectl locks, and a claim below __QUEUE/claims/. If its holder hangs, restart that
            program and set a max_hold.
