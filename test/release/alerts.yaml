# For `promtool test rules`: each alert fires for the member or cluster that has the problem, and for no other.
rule_files: [../../deploy/alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="synod", instance="a"}', values: 1x10 0x20 }
      - { series: 'up{job="synod", instance="b"}', values: 1x10 0x20 }
      - { series: 'up{job="synod-half", instance="c"}', values: 0x30 }
      - { series: 'up{job="synod-half", instance="d"}', values: 1x30 }
      - { series: 'up{job="etcd", instance="e"}', values: 0x30 }
    alert_rule_test:
      - alertname: SynodClusterDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: critical }
            exp_annotations:
              summary: "synod has no member that answers. Start them, or read in their logs what they wait for."

  - interval: 1m
    input_series:
      - { series: 'up{job="synod", instance="a"}', values: 1x10 stale }
      - { series: 'up{job="synod-moved", instance="b"}', values: 1x10 stale }
      - { series: 'up{job="synod-moved", instance="c"}', values: _x10 1x20 }
    alert_rule_test:
      - alertname: SynodClusterGone
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: critical }
            exp_annotations:
              summary: "synod has no targets any more. Check that its machines or pods exist."

  - interval: 1m
    input_series:
      - { series: 'up{job="etcd", instance="a"}', values: 1x30 }
    alert_rule_test:
      - alertname: SynodNoTargets
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "Prometheus finds no member of any cluster."

  - interval: 1m
    input_series:
      - { series: 'etcd_server_proposals_failed_total{job="synod", instance="a"}', values: 0+5x30 }
      - { series: 'etcd_server_proposals_applied_total{job="synod", instance="a"}', values: 7x30 }
      - { series: 'etcd_server_proposals_failed_total{job="synod-busy", instance="b"}', values: 0+5x30 }
      - { series: 'etcd_server_proposals_applied_total{job="synod-busy", instance="b"}', values: 0+9x30 }
      - { series: 'etcd_server_proposals_failed_total{job="synod-idle", instance="c"}', values: 3x30 }
      - { series: 'etcd_server_proposals_applied_total{job="synod-idle", instance="c"}', values: 7x30 }
    alert_rule_test:
      - alertname: SynodWritesStall
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: critical }
            exp_annotations:
              summary: "Writes to synod fail, and none succeeds. Check the disks and the network."

  - interval: 1m
    input_series:
      - { series: 'synod_sql_lock_held_seconds{job="synod", instance="a"}', values: 0+60x30 }
      - { series: 'synod_sql_lock_held_seconds{job="synod-busy", instance="b"}', values: 2x30 }
      - { series: 'synod_sql_lock_held_seconds{job="synod-once", instance="c"}', values: 0x19 30 0x10 }
    alert_rule_test:
      - alertname: SynodWriteLockHeld
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: critical }
            exp_annotations:
              summary: "A transaction on a blocks all writers. `synod admin URL activity` shows it."

  - interval: 1m
    input_series:
      - { series: 'synod_quota_used_bytes{job="synod", instance="a"}', values: 100x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="synod", instance="a"}', values: 100x30 }
      - { series: 'synod_quota_used_bytes{job="synod-roomy", instance="b"}', values: 99x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="synod-roomy", instance="b"}', values: 100x30 }
    alert_rule_test:
      - alertname: SynodQuotaFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: critical }
            exp_annotations:
              summary: "synod has used up its quota, and refuses new data. Its log says how to make room."

  - interval: 1m
    input_series:
      - { series: 'synod_writes_suspended{job="synod", instance="a"}', values: 1x30 }
      - { series: 'synod_writes_suspended{job="synod-open", instance="b"}', values: 0x30 }
    alert_rule_test:
      - alertname: SynodWritesSuspended
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: critical }
            exp_annotations:
              summary: "synod takes no writes until `synod alarm disarm`, or the cutover of its migration."

  - interval: 1m
    input_series:
      - { series: 'up{job="synod", instance="a"}', values: 0x30 }
      - { series: 'up{job="synod", instance="b"}', values: 1x30 }
      - { series: 'up{job="etcd", instance="c"}', values: 0x30 }
    alert_rule_test:
      - alertname: SynodMemberDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: warning }
            exp_annotations: { summary: "a is down, or still waits for the other members." }

  - interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="synod", instance="a"}', values: 0x30 }
      - { series: 'etcd_server_has_leader{job="synod", instance="b"}', values: 1x30 }
      - { series: 'etcd_server_has_leader{job="etcd", instance="c"}', values: 0x30 }
      - { series: 'etcd_server_has_leader{job="synod", instance="d"}', values: 1x19 0 1x10 }
    alert_rule_test:
      - alertname: SynodNoLeader
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: critical }
            exp_annotations:
              { summary: "a has no leader. Start the members that are down, or check the network." }

  - interval: 1m
    input_series:
      - { series: 'synod_tolerated_failures{job="synod", instance="a"}', values: 0x30 }
      - { series: 'etcd_network_peer_sent_bytes_total{job="synod", instance="a"}', values: 0+1x30 }
      - { series: 'synod_tolerated_failures{job="synod-whole", instance="b"}', values: 1x30 }
      - { series: 'etcd_network_peer_sent_bytes_total{job="synod-whole", instance="b"}', values: 0+1x30 }
      - { series: 'synod_tolerated_failures{job="synod-of-one", instance="c"}', values: 0x30 }
    alert_rule_test:
      - alertname: SynodCannotLoseAMember
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: critical }
            exp_annotations:
              {
                summary: "synod stops if one more member fails. Start or replace those that are down, and repair those that the status names.",
              }

  - interval: 1m
    input_series:
      - { series: 'etcd_server_leader_changes_seen_total{job="synod", instance="a"}', values: 0+1x30 }
      - {
          series: 'etcd_server_leader_changes_seen_total{job="synod-restarted", instance="b"}',
          values: 0x8 1 2 3x20,
        }
    alert_rule_test:
      - alertname: SynodLeaderChangesOften
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: warning }
            exp_annotations:
              { summary: "synod keeps electing leaders. Check the disks, the CPU and the network." }

  - interval: 1m
    input_series:
      - { series: 'synod_alarms{job="synod", instance="a"}', values: 2x30 }
      - { series: 'synod_alarms{job="synod", instance="b"}', values: 0x30 }
      - { series: 'synod_alarms{job="etcd", instance="c"}', values: 2x30 }
    alert_rule_test:
      - alertname: SynodAlarm
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: warning }
            exp_annotations: { summary: "a has an alarm. Its log and its status say which." }

  - interval: 1m
    input_series:
      - { series: 'synod_fenced{job="synod", instance="a"}', values: 1x30 }
      - { series: 'synod_fenced{job="synod", instance="b"}', values: 0x30 }
      - { series: 'synod_fenced{job="etcd", instance="c"}', values: 1x30 }
    alert_rule_test:
      - alertname: SynodStateDiverged
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: critical }
            exp_annotations: { summary: "The state of a differs from the majority's, and is being replaced." }

  - interval: 1m
    input_series:
      - { series: 'synod_out_of_space{job="synod", instance="a"}', values: 1x30 }
      - { series: 'synod_out_of_space{job="synod", instance="b"}', values: 0x30 }
      - { series: 'synod_out_of_space{job="etcd", instance="c"}', values: 1x30 }
    alert_rule_test:
      - alertname: SynodDiskFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: critical }
            exp_annotations: { summary: "The disk of a is full. Free space, or enlarge it." }

  - interval: 1m
    input_series:
      - { series: 'synod_quota_used_bytes{job="synod", instance="a"}', values: 90x30 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="synod", instance="a"}', values: 10x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="synod", instance="a"}', values: 100x30 }
      - { series: 'synod_quota_used_bytes{job="synod", instance="b"}', values: 50x30 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="synod", instance="b"}', values: 200x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="synod", instance="b"}', values: 100x30 }
      - { series: 'synod_quota_used_bytes{job="synod", instance="c"}', values: 0x30 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="synod", instance="c"}', values: 90x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="synod", instance="c"}', values: 100x30 }
      - { series: 'synod_quota_used_bytes{job="synod", instance="d"}', values: 0x30 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="synod", instance="d"}', values: 50x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="synod", instance="d"}', values: 100x30 }
    alert_rule_test:
      - alertname: SynodStoreNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: warning }
            exp_annotations: { summary: "The store of a uses over 80 % of its quota or disk." }
          - exp_labels: { job: synod, instance: c, severity: warning }
            exp_annotations: { summary: "The store of c uses over 80 % of its quota or disk." }

  - interval: 1m
    input_series:
      - { series: 'synod_memory_used_bytes{job="synod", instance="a"}', values: 75x30 }
      - { series: 'synod_memory_limit_bytes{job="synod", instance="a"}', values: 100x30 }
      - { series: 'synod_memory_used_bytes{job="synod", instance="b"}', values: 50x30 }
      - { series: 'synod_memory_limit_bytes{job="synod", instance="b"}', values: 100x30 }
      - { series: 'synod_memory_used_bytes{job="synod", instance="c"}', values: 75x30 }
      - { series: 'synod_memory_limit_bytes{job="synod", instance="c"}', values: 0x30 }
    alert_rule_test:
      - alertname: SynodMemoryHigh
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: warning }
            exp_annotations: { summary: "a uses over 70 % of its memory limit. At 80 % it refuses new data." }

  - interval: 1m
    input_series:
      - { series: 'synod_short_of_memory{job="synod", instance="a"}', values: 1x30 }
      - { series: 'synod_short_of_memory{job="synod", instance="b"}', values: 0x30 }
      - { series: 'synod_short_of_memory{job="etcd", instance="c"}', values: 1x30 }
    alert_rule_test:
      - alertname: SynodShortOfMemory
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: critical }
            exp_annotations:
              { summary: "a refuses new data. Raise its memory limit, or delete keys and compact." }

  - interval: 1m
    input_series:
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="synod", instance="a", le="0.128"}',
          values: 0+90x30,
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="synod", instance="a", le="0.512"}',
          values: 0+100x30,
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="synod", instance="a", le="+Inf"}',
          values: 0+100x30,
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="synod", instance="b", le="0.128"}',
          values: 0+100x30,
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="synod", instance="b", le="0.512"}',
          values: 0+100x30,
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="synod", instance="b", le="+Inf"}',
          values: 0+100x30,
        }
    alert_rule_test:
      - alertname: SynodSlowDisk
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: warning }
            exp_annotations: { summary: "One in a hundred syncs of a takes over 250 ms." }

  - interval: 1m
    input_series:
      - {
          series: 'grpc_server_handled_total{job="synod", instance="a", grpc_type="unary", grpc_code="OK"}',
          values: 0+90x30,
        }
      - {
          series: 'grpc_server_handled_total{job="synod", instance="a", grpc_type="unary", grpc_code="Unavailable"}',
          values: 0+10x30,
        }
      - {
          series: 'grpc_server_handled_total{job="synod", instance="b", grpc_type="unary", grpc_code="NotFound"}',
          values: 0+50x30,
        }
      - {
          series: 'grpc_server_handled_total{job="synod", instance="b", grpc_type="unary", grpc_code="Unavailable"}',
          values: 0+1x30,
        }
    alert_rule_test:
      - alertname: SynodRequestsFail
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: warning }
            exp_annotations: { summary: "Over 5 % of the requests to a fail." }

  - interval: 1m
    input_series:
      - {
          series: 'synod_certificate_expiry_timestamp_seconds{job="synod", instance="a", use="peer"}',
          values: 1000000x30,
        }
      - {
          series: 'synod_certificate_expiry_timestamp_seconds{job="synod", instance="a", use="client"}',
          values: 2000000x30,
        }
    alert_rule_test:
      - alertname: SynodCertificateExpires
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, use: peer, severity: warning }
            exp_annotations: { summary: "The peer certificate of a expires within 14 days." }

  - interval: 1m
    input_series:
      - { series: 'synod_backup_last_success_timestamp_seconds{job="synod", instance="a"}', values: 60x30 }
      - { series: 'synod_backup_interval_seconds{job="synod", instance="a"}', values: 120x30 }
      - {
          series: 'synod_backup_last_success_timestamp_seconds{job="synod-current", instance="b"}',
          values: 0+60x30,
        }
      - {
          series: 'synod_backup_last_success_timestamp_seconds{job="synod-current", instance="c"}',
          values: 0x30,
        }
      - { series: 'synod_backup_interval_seconds{job="synod-current", instance="b"}', values: 120x30 }
    alert_rule_test:
      - alertname: SynodBackupTooOld
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: warning }
            exp_annotations: { summary: "synod has missed two backups. The logs of its members say why." }

  - interval: 1m
    input_series:
      - { series: 'synod_volume_command_running{job="synod", instance="a"}', values: 0x30 }
      - { series: 'synod_volume_command_stopped{job="synod", instance="a"}', values: 0x30 }
      - { series: 'synod_volume_command_running{job="synod-well", instance="b"}', values: 0x30 }
      - { series: 'synod_volume_command_running{job="synod-well", instance="c"}', values: 1x30 }
      - { series: 'synod_volume_command_running{job="synod-stopped", instance="d"}', values: 0x30 }
      - { series: 'synod_volume_command_stopped{job="synod-stopped", instance="d"}', values: 1x30 }
    alert_rule_test:
      - alertname: SynodCommandDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: critical }
            exp_annotations: { summary: "No machine of synod runs its command." }

  - interval: 1m
    input_series:
      - { series: 'synod_volume_command_stopped{job="synod", instance="a"}', values: 1x30 }
      - { series: 'synod_volume_command_stopped{job="synod-briefly", instance="b"}', values: 0x15 1x15 }
    alert_rule_test:
      - alertname: SynodCommandStopped
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: warning }
            exp_annotations: { summary: "The command of synod is still stopped. start-command starts it." }

  - interval: 1m
    input_series:
      - { series: 'synod_volume_command_restarts_total{job="synod", instance="a"}', values: 0+1x30 }
      - { series: 'synod_volume_command_restarts_total{job="synod-once", instance="b"}', values: 0x15 1x15 }
    alert_rule_test:
      - alertname: SynodCommandRestarts
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, severity: warning }
            exp_annotations: { summary: "The command of synod keeps restarting." }

  - interval: 1m
    input_series:
      - { series: 'synod_volume_reasons_against_owning{job="synod", instance="a"}', values: 2x30 }
      - { series: 'synod_volume_reasons_against_owning{job="synod", instance="b"}', values: 0x30 }
    alert_rule_test:
      - alertname: SynodCannotOwn
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: warning }
            exp_annotations: { summary: "a is unfit to own its volume. Its alarms say why." }

  - interval: 1m
    input_series:
      - { series: 'synod_volume_reasons_against_serving{job="synod", instance="a"}', values: 1x30 }
      - { series: 'synod_volume_reasons_against_serving{job="synod", instance="b"}', values: 0x30 }
    alert_rule_test:
      - alertname: SynodCannotServe
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: synod, instance: a, severity: warning }
            exp_annotations: { summary: "a cannot pass its clients on to the command. Its alarms say why." }
