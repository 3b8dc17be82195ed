# Alert rules for Prometheus, for the etcd server and the database. They expect one job for each cluster, with "synod" in
# its name, because many metrics have etcd's names. docs/etcd-server/operations.md and docs/library/production.md say what to do.
groups:
  - name: synod
    rules:
      - alert: SynodClusterDown
        expr: max by (job) (up{job=~".*synod.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no member that answers. Start them, or read in their logs what they wait for."

      - alert: SynodClusterGone
        # As when no pod can be scheduled. After a day, only SynodNoTargets is left, and only if there is no other cluster.
        expr: >-
          group by (job) (last_over_time(up{job=~".*synod.*"}[1d]))
          unless group by (job) (up{job=~".*synod.*"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no targets any more. Check that its machines or pods exist."

      - alert: SynodNoTargets
        expr: absent(up{job=~".*synod.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus finds no member of any cluster."

      - alert: SynodWritesStall
        # As with a leader that cannot reach its write quorum, or whose disk hangs.
        expr: >-
          sum by (job) (increase(etcd_server_proposals_failed_total{job=~".*synod.*"}[3m])) > 0
          and max by (job) (changes(etcd_server_proposals_applied_total{job=~".*synod.*"}[3m])) == 0
          or sum by (job) (increase(synod_sql_errors_total{job=~".*synod.*", code=~"SQLITE_BUSY|OUTCOME_UNKNOWN"}[3m])) > 2
          and max by (job) (changes(synod_applied_slot{job=~".*synod.*"}[3m])) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Writes to {{ $labels.job }} fail, and none succeeds. Check the disks and the network."

      - alert: SynodWriteLockHeld
        expr: synod_sql_lock_held_seconds{job=~".*synod.*"} > 10
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A transaction on {{ $labels.instance }} blocks all writers. `synod admin URL activity` shows it."

      - alert: SynodQuotaFull
        expr: >-
          group by (job) ((synod_quota_used_bytes{job=~".*synod.*"} > 0)
          >= etcd_server_quota_backend_bytes{job=~".*synod.*"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has used up its quota, and refuses new data. Its log says how to make room."

      - alert: SynodWritesSuspended
        expr: max by (job) (synod_writes_suspended{job=~".*synod.*"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} takes no writes until `synod alarm disarm`, or the cutover of its migration."

      - alert: SynodMemberDown
        expr: up{job=~".*synod.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is down, or still waits for the other members."

      - alert: SynodNoLeader
        expr: etcd_server_has_leader{job=~".*synod.*"} == 0 or synod_has_leader{job=~".*synod.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader. Start the members that are down, or check the network."

      - alert: SynodCannotLoseAMember
        # A cluster of one has no peers, and is left out.
        expr: >-
          max by (job) (synod_tolerated_failures{job=~".*synod.*"}) < 1
          and on (job) (etcd_network_peer_sent_bytes_total{job=~".*synod.*"} or synod_peer_sent_bytes_total{job=~".*synod.*"})
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} stops if one more member fails. Start or replace those that are down, and repair those that the status names."

      - alert: SynodLeaderChangesOften
        expr: >-
          max by (job) (increase(etcd_server_leader_changes_seen_total{job=~".*synod.*"}[15m])) > 5
          or sum by (job) (resets(synod_is_leader{job=~".*synod.*"}[15m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} keeps electing leaders. Check the disks, the CPU and the network."

      - alert: SynodAlarm
        expr: synod_alarms{job=~".*synod.*"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has an alarm. Its log and its status say which."

      - alert: SynodStateDiverged
        expr: synod_fenced{job=~".*synod.*"} == 1
        labels: { severity: critical }
        annotations:
          summary: "The state of {{ $labels.instance }} differs from the majority's, and is being replaced."

      - alert: SynodDiskFull
        expr: synod_out_of_space{job=~".*synod.*"} == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full. Free space, or enlarge it."

      - alert: SynodStoreNearlyFull
        # The limit is the quota, or without one the size of the store plus the free space.
        expr: >-
          (synod_quota_used_bytes{job=~".*synod.*"} > 0 or etcd_mvcc_db_total_size_in_bytes{job=~".*synod.*"})
          / etcd_server_quota_backend_bytes{job=~".*synod.*"} > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The store of {{ $labels.instance }} uses over 80 % of its quota or disk."

      - alert: SynodMemoryHigh
        expr: synod_memory_used_bytes{job=~".*synod.*"} / (synod_memory_limit_bytes{job=~".*synod.*"} > 0) > 0.7
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 70 % of its memory limit. At 80 % it refuses new data."

      - alert: SynodShortOfMemory
        expr: synod_short_of_memory{job=~".*synod.*"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses new data. Raise its memory limit, or delete keys and compact."

      - alert: SynodSlowDisk
        expr: >-
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*synod.*"}[5m])) > 0.25
          or histogram_quantile(0.99, rate(synod_log_sync_seconds_bucket{job=~".*synod.*"}[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred syncs of {{ $labels.instance }} takes over 250 ms."

      - alert: SynodRequestsFail
        expr: >-
          sum by (job, instance) (rate(grpc_server_handled_total{job=~".*synod.*", grpc_type="unary",
            grpc_code=~"Unknown|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total{job=~".*synod.*", grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Over 5 % of the requests to {{ $labels.instance }} fail."

      - alert: SynodCertificateExpires
        expr: synod_certificate_expiry_timestamp_seconds{job=~".*synod.*"} - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires within 14 days."

      - alert: SynodBackupTooOld
        expr: >-
          time() - max by (job) (synod_backup_last_success_timestamp_seconds{job=~".*synod.*"})
          > 2 * max by (job) (synod_backup_interval_seconds{job=~".*synod.*"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has missed two backups. The logs of its members say why."

      # The rest is for `synod run`.
      - alert: SynodCommandDown
        expr: >-
          max by (job) (synod_volume_command_running{job=~".*synod.*"}) == 0
          unless max by (job) (synod_volume_command_stopped{job=~".*synod.*"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No machine of {{ $labels.job }} runs its command."

      - alert: SynodCommandStopped
        expr: max by (job) (synod_volume_command_stopped{job=~".*synod.*"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The command of {{ $labels.job }} is still stopped. start-command starts it."

      - alert: SynodCommandRestarts
        expr: sum by (job) (increase(synod_volume_command_restarts_total{job=~".*synod.*"}[15m])) > 2
        labels: { severity: warning }
        annotations:
          summary: "The command of {{ $labels.job }} keeps restarting."

      - alert: SynodCannotOwn
        expr: synod_volume_reasons_against_owning{job=~".*synod.*"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is unfit to own its volume. Its alarms say why."

      - alert: SynodCannotServe
        expr: synod_volume_reasons_against_serving{job=~".*synod.*"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot pass its clients on to the command. Its alarms say why."
