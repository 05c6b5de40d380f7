# Run with: promtool test rules alerts.test.yml
# Each case has a series that must raise an alert and similar ones that must not.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  # A lasting loss of the leader, and a short election.
  - interval: 1m
    input_series:
      - { series: 'consul_server_has_leader{instance="lost"}', values: "1 0 0 0" }
      - { series: 'consul_server_has_leader{instance="election"}', values: "1 1 1 0" }
    alert_rule_test:
      - eval_time: 3m
        alertname: KvorumNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, instance: lost }
            exp_annotations:
              summary: Server lost has no leader
              description: It cannot serve writes. Check that most servers are running and can reach each other.

  # A degraded cluster, a healthy one whose follower reports 0, and a single server.
  - interval: 1m
    input_series:
      - { series: 'consul_autopilot_failure_tolerance{job="degraded",instance="a"}', values: 0+0x6 }
      - { series: 'consul_server_isLeader{job="degraded",instance="a"}', values: 1+0x6 }
      - { series: 'consul_server_voters{job="degraded",instance="a"}', values: 3+0x6 }
      - { series: 'consul_autopilot_failure_tolerance{job="healthy",instance="a"}', values: 1+0x6 }
      - { series: 'consul_server_isLeader{job="healthy",instance="a"}', values: 1+0x6 }
      - { series: 'consul_server_voters{job="healthy",instance="a"}', values: 3+0x6 }
      - { series: 'consul_autopilot_failure_tolerance{job="healthy",instance="b"}', values: 0+0x6 }
      - { series: 'consul_server_isLeader{job="healthy",instance="b"}', values: 0+0x6 }
      - { series: 'consul_server_voters{job="healthy",instance="b"}', values: 3+0x6 }
      - { series: 'consul_autopilot_failure_tolerance{job="single",instance="a"}', values: 0+0x6 }
      - { series: 'consul_server_isLeader{job="single",instance="a"}', values: 1+0x6 }
      - { series: 'consul_server_voters{job="single",instance="a"}', values: 1+0x6 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumNoFailureTolerance",alertstate="firing",severity="warning",job="degraded"}' }

  # A half-full store, one that is nearly full on its smallest server, and one that just filled up.
  - interval: 1m
    input_series:
      - { series: 'consul_store_size_bytes{job="half",instance="a"}', values: 50+0x6 }
      - { series: 'consul_store_quota_bytes{job="half",instance="a"}', values: 100+0x6 }
      - { series: 'consul_store_quota_alarm{job="half",instance="a"}', values: 0+0x6 }
      - { series: 'consul_store_size_bytes{job="near",instance="a"}', values: 90+0x6 }
      - { series: 'consul_store_quota_bytes{job="near",instance="a"}', values: 1000+0x6 }
      - { series: 'consul_store_size_bytes{job="near",instance="b"}', values: 90+0x6 }
      - { series: 'consul_store_quota_bytes{job="near",instance="b"}', values: 100+0x6 }
      - { series: 'consul_store_quota_alarm{job="full",instance="a"}', values: 0+0x5 1 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumStoreNearQuota",alertstate="firing",severity="warning",job="near"}' }
          - { value: 1, labels: 'ALERTS{alertname="KvorumStoreQuotaReached",alertstate="firing",severity="critical",job="full"}' }

  # Disks that are 50%, 90% and, for two minutes, 97% full.
  - interval: 1m
    input_series:
      - { series: 'consul_node_disk_used_bytes{node="half"}', values: 50+0x11 }
      - { series: 'consul_node_disk_capacity_bytes{node="half"}', values: 100+0x11 }
      - { series: 'consul_node_disk_used_bytes{node="filling"}', values: 90+0x11 }
      - { series: 'consul_node_disk_capacity_bytes{node="filling"}', values: 100+0x11 }
      - { series: 'consul_node_disk_used_bytes{node="full"}', values: 50+0x8 97+0x2 }
      - { series: 'consul_node_disk_capacity_bytes{node="full"}', values: 100+0x11 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumDiskFilling",alertstate="firing",severity="warning",node="filling"}' }
          - { value: 1, labels: 'ALERTS{alertname="KvorumDiskAlmostFull",alertstate="firing",severity="critical",node="full"}' }

  # A node that has recovered by removing images, and one that has not.
  - interval: 1m
    input_series:
      - { series: 'consul_node_disk_pressure{instance="recovered"}', values: 0 0 1 1 0 }
      - { series: 'consul_node_disk_pressure{instance="short"}', values: 0 1 1 1 1 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumNodeDiskPressure",alertstate="firing",severity="critical",instance="short"}' }

  # Servers whose next snapshot needs 10%, 80% and, for two minutes, all of the available space.
  - interval: 1m
    input_series:
      - { series: 'consul_raft_disk_needed_bytes{instance="ample"}', values: 10+0x11 }
      - { series: 'consul_raft_disk_available_bytes{instance="ample"}', values: 100+0x11 }
      - { series: 'consul_raft_disk_low{instance="ample"}', values: 0+0x11 }
      - { series: 'consul_raft_disk_needed_bytes{instance="tight"}', values: 80+0x11 }
      - { series: 'consul_raft_disk_available_bytes{instance="tight"}', values: 100+0x11 }
      - { series: 'consul_raft_disk_low{instance="low"}', values: 0+0x8 1+0x2 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumSnapshotSpaceLow",alertstate="firing",severity="warning",instance="tight"}' }
          - { value: 1, labels: 'ALERTS{alertname="KvorumSnapshotSpaceExhausted",alertstate="firing",severity="critical",instance="low"}' }

  # One-year certificates with 7 and 60 days left, and one-day certificates with 13 and 2 hours left.
  - interval: 1m
    input_series:
      - { series: 'consul_agent_tls_cert_expiry{instance="week"}', values: 604800-60x6 }
      - { series: 'consul_agent_tls_cert_lifetime{instance="week"}', values: 31536000+0x6 }
      - { series: 'consul_agent_tls_cert_expiry{instance="months"}', values: 5184000-60x6 }
      - { series: 'consul_agent_tls_cert_lifetime{instance="months"}', values: 31536000+0x6 }
      - { series: 'consul_agent_tls_rpc_cert_expiry{instance="renewed"}', values: 46800-60x6 }
      - { series: 'consul_agent_tls_rpc_cert_lifetime{instance="renewed"}', values: 86400+0x6 }
      - { series: 'consul_agent_tls_rpc_cert_expiry{instance="overdue"}', values: 7200-60x6 }
      - { series: 'consul_agent_tls_rpc_cert_lifetime{instance="overdue"}', values: 86400+0x6 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumHttpsCertificateExpiring",alertstate="firing",severity="warning",instance="week"}' }
          - { value: 1, labels: 'ALERTS{alertname="KvorumRpcCertificateExpiring",alertstate="firing",severity="warning",instance="overdue"}' }

  # Hourly backups. A follower's backups may be old as long as the leader's are not.
  - interval: 1m
    input_series:
      - { series: 'consul_backup_age_seconds{job="stale",instance="a"}', values: 7300+60x6 }
      - { series: 'consul_backup_interval_seconds{job="stale",instance="a"}', values: 3600+0x6 }
      - { series: 'consul_backup_age_seconds{job="fresh",instance="a"}', values: 100+60x6 }
      - { series: 'consul_backup_age_seconds{job="fresh",instance="b"}', values: 90000+60x6 }
      - { series: 'consul_backup_interval_seconds{job="fresh",instance="a"}', values: 3600+0x6 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumBackupTooOld",alertstate="firing",severity="warning",job="stale"}' }

  # A repository that the leader cannot write, a missed volume backup, and one that a retry repairs.
  - interval: 1m
    input_series:
      - { series: 'consul_backup_repository_age_seconds{job="stale",instance="a"}', values: 7300+60x6 }
      - { series: 'consul_backup_interval_seconds{job="stale",instance="a"}', values: 3600+0x6 }
      - { series: 'consul_volume_backup_missed{volume="db"}', values: 1+0x6 }
      - { series: 'consul_volume_backup_missed{volume="retried"}', values: 1 1 0 0 0 0 0 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumRepositoryBackupTooOld",alertstate="firing",severity="warning",job="stale"}' }
          - { value: 1, labels: 'ALERTS{alertname="KvorumVolumeBackupMissed",alertstate="firing",severity="warning",volume="db"}' }

  # A crash loop that outlasts a change of leader, a short one, and an OOM kill.
  - interval: 1m
    input_series:
      - { series: 'consul_service_problem{instance="a",service="web",code="crash-loop"}', values: 1 1 1 stale }
      - { series: 'consul_service_problem{instance="b",service="web",code="crash-loop"}', values: _ _ _ 1 1 1 1 }
      - { series: 'consul_service_problem{instance="b",service="brief",code="crash-loop"}', values: _ _ _ _ 1 1 1 }
      - { series: 'consul_service_problem{instance="b",service="db",code="out-of-memory"}', values: _ _ _ _ _ _ 1 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumServiceCrashLooping",alertstate="firing",severity="critical",service="web"}' }
          - { value: 1, labels: 'ALERTS{alertname="KvorumServiceOutOfMemory",alertstate="firing",severity="warning",service="db"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_problems{job="dc1",severity="warning"}', values: 1+0x30 }
      - { series: 'consul_problems{job="dc1",severity="critical"}', values: 0+0x29 1 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumProblems",alertstate="firing",severity="warning",job="dc1"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_store_problems{job="broken",code="commits-stalled"}', values: 1+0x30 }
      - { series: 'consul_store_problems{job="working",code="commits-stalled"}', values: 0+0x30 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumCommitsStalled",alertstate="firing",severity="critical",job="broken"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_store_problems{job="broken",code="server-unhealthy"}', values: 1+0x30 }
      - { series: 'consul_store_problems{job="working",code="server-unhealthy"}', values: 0+0x29 1 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumServerUnhealthy",alertstate="firing",severity="warning",job="broken"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_store_problems{job="broken",code="redundancy-lost"}', values: 1+0x30 }
      - { series: 'consul_store_problems{job="working",code="redundancy-lost"}', values: 0+0x29 1 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumRedundancyLost",alertstate="firing",severity="warning",job="broken"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_store_problems{job="broken",code="calls-failing"}', values: 1+0x30 }
      - { series: 'consul_store_problems{job="working",code="calls-failing"}', values: 0+0x29 1 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumAgentCallsFailing",alertstate="firing",severity="critical",job="broken"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_kv_expiry_overdue_seconds{job="broken"}', values: 0+60x30 }
      - { series: 'consul_kv_expiry_overdue_seconds{job="working"}', values: 0.2+0x30 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumKeyExpiryLate",alertstate="firing",severity="warning",job="broken"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_kv_history_evicted{job="broken"}', values: 0+5x30 }
      - { series: 'consul_kv_history_evicted{job="working"}', values: 7+0x30 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumHistoryEvicted",alertstate="firing",severity="warning",job="broken"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_changes_failures{job="broken"}', values: 0+5x30 }
      - { series: 'consul_changes_failures{job="working"}', values: 0+0x27 9 9 9 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumChangeStreamsFailing",alertstate="firing",severity="warning",job="broken"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_verify_mismatches{job="broken"}', values: 0+0x50 1+0x10 }
      - { series: 'consul_verify_mismatches{job="working"}', values: 1+0x60 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 60m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumReplicasDiffered",alertstate="firing",severity="critical",job="broken"}' }

  - interval: 1m
    input_series:
      - { series: 'consul_verify_runs{job="broken"}', values: 0+1x60 }
      - { series: 'consul_verify_runs{job="working"}', values: 0+1x60 }
      - { series: 'consul_verify_last_success_seconds{job="broken"}', values: 0+0x60 }
      - { series: 'consul_verify_last_success_seconds{job="working"}', values: 0+60x60 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 60m
        exp_samples:
          - { value: 1, labels: 'ALERTS{alertname="KvorumVerificationFailing",alertstate="firing",severity="warning",job="broken"}' }
