# Prometheus alert rules for Kvorum. Scrape every agent, with one job per datacenter.
# The series start with `consul_`, which is the default of `telemetry.metrics_prefix`.
groups:
  - name: kvorum-quorum
    rules:
      - alert: KvorumNoLeader
        expr: consul_server_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Server {{ $labels.instance }} has no leader"
          description: "It cannot serve writes. Check that most servers are running and can reach each other."

      # A single server never tolerates a failure, so it does not raise this alert. Aggregating keeps
      # the alert active across a change of leader.
      - alert: KvorumNoFailureTolerance
        expr: |
          max by (job) (
            consul_autopilot_failure_tolerance
              and consul_server_isLeader == 1
              and consul_server_voters > 1
          ) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.job }} loses its quorum if another server fails"
          description: "Repair the unhealthy server or add one. See: kvorum operator raft list-peers"

  - name: kvorum-outcomes
    rules:
      - alert: KvorumProblems
        expr: max by (job, severity) (consul_problems) > 0
        for: 5m
        annotations:
          summary: "Cluster {{ $labels.job }} has problems"
          description: "See: kvorum status"

      - alert: KvorumCommitsStalled
        expr: max by (job) (consul_store_problems{code="commits-stalled"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "Writes to {{ $labels.job }} do not commit"
          description: "Most servers cannot store them. See: kvorum status"

      - alert: KvorumServerUnhealthy
        expr: max by (job) (consul_store_problems{code="server-unhealthy"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "A server of {{ $labels.job }} does not store writes"
          description: "It is unreachable, or its disk is stalled. See: kvorum status"

      - alert: KvorumRedundancyLost
        expr: max by (job) (consul_store_problems{code="redundancy-lost"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.job }} has lost a server"
          description: "Start it, replace it, or accept the smaller size. See: kvorum status"

      - alert: KvorumAgentCallsFailing
        expr: max by (job) (consul_store_problems{code="calls-failing"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "An agent of {{ $labels.job }} cannot call the servers"
          description: "Its services and checks are out of date. See: kvorum status"

      - alert: KvorumKeyExpiryLate
        expr: max by (job) (consul_kv_expiry_overdue_seconds) > 30
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Expired keys of {{ $labels.job }} are not deleted in time"
          description: "The leader is overloaded or cannot commit. See: kvorum operator load"

      - alert: KvorumHistoryEvicted
        expr: max by (job) (rate(consul_kv_history_evicted[5m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Key history of {{ $labels.job }} is deleted before its maximum age"
          description: "Raise the size limit of the retention rule or the quota, or lower the age."

      - alert: KvorumChangeStreamsFailing
        expr: max by (job) (rate(consul_changes_failures[5m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Change streams of {{ $labels.job }} keep failing"
          description: "Their clients may have old data. See: kvorum status"

      - alert: KvorumReplicasDiffered
        expr: |
          max by (job) (increase(consul_verify_mismatches[1h])) > 0
        labels:
          severity: critical
        annotations:
          summary: "The servers of {{ $labels.job }} had different data"
          description: "Check that they have been repaired. See: kvorum operator verify"

      - alert: KvorumVerificationFailing
        expr: |
          max by (job) (increase(consul_verify_runs[1h])) > 2
            unless max by (job) (changes(consul_verify_last_success_seconds[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: "No verification of {{ $labels.job }} has passed for an hour"
          description: "See: kvorum operator verify"

  # The fullest server counts, because the lowest quota applies to the whole cluster.
  - name: kvorum-store
    rules:
      - alert: KvorumStoreNearQuota
        expr: max by (job) (consul_store_size_bytes / consul_store_quota_bytes) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The store of {{ $labels.job }} uses {{ $value | humanizePercentage }} of its quota"
          description: "Delete data, or give the servers more memory or a higher limits.store_quota_bytes."

      - alert: KvorumStoreQuotaReached
        expr: max by (job) (consul_store_quota_alarm) > 0
        labels:
          severity: critical
        annotations:
          summary: "The store of {{ $labels.job }} refuses writes that add data"
          description: "Delete data, or give the servers more memory or a higher limits.store_quota_bytes."

  - name: kvorum-nodes
    rules:
      - alert: KvorumDiskFilling
        expr: consul_node_disk_used_bytes / consul_node_disk_capacity_bytes > 0.85
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The data disk of {{ $labels.node }} is {{ $value | humanizePercentage }} full"
          description: "Free space on the file system of the data directory."

      - alert: KvorumDiskAlmostFull
        expr: consul_node_disk_used_bytes / consul_node_disk_capacity_bytes > 0.95
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The data disk of {{ $labels.node }} is {{ $value | humanizePercentage }} full"
          description: "A server cannot write to a full disk. Free space now."

      - alert: KvorumNodeDiskPressure
        expr: consul_node_disk_pressure == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is short of disk space and gets no new tasks"
          description: "Removing unused images did not help. Free space on the file systems of Docker and of the data directory."

      # The next snapshot needs as much space as the data, so these can fire on a half-empty disk.
      - alert: KvorumSnapshotSpaceLow
        expr: consul_raft_disk_needed_bytes / consul_raft_disk_available_bytes > 0.7
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The next snapshot of {{ $labels.instance }} needs {{ $value | humanizePercentage }} of the available disk space"
          description: "Delete data, free disk space or enlarge the disk."

      - alert: KvorumSnapshotSpaceExhausted
        expr: consul_raft_disk_low == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} has no room for the next snapshot"
          description: "Writes that add data fail unless a majority of servers has room. Delete data, free disk space or enlarge the disk."

      # Certificates that the cluster issues can be short-lived, and are renewed at half their
      # lifetime. These rules therefore also require that less than a quarter of it is left.
      - alert: KvorumHttpsCertificateExpiring
        expr: |
          consul_agent_tls_cert_expiry < 14 * 86400
            and consul_agent_tls_cert_expiry < consul_agent_tls_cert_lifetime / 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The HTTPS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Replace the certificate, then run: kvorum reload"

      - alert: KvorumRpcCertificateExpiring
        expr: |
          consul_agent_tls_rpc_cert_expiry < 14 * 86400
            and consul_agent_tls_rpc_cert_expiry < consul_agent_tls_rpc_cert_lifetime / 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The RPC certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Replace the certificate. If the cluster issued it, the agent's log shows why renewal fails."

      # Only the leader saves backups, so the newest one can be on any server.
      - alert: KvorumBackupTooOld
        expr: min by (job) (consul_backup_age_seconds) > 2 * max by (job) (consul_backup_interval_seconds)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The newest backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old"
          description: "The leader's log shows why scheduled backups fail."

  # Only the leader exports these series. Aggregating keeps an alert active across a change of leader.
  - name: kvorum-services
    rules:
      - alert: KvorumRepositoryBackupTooOld
        expr: min by (job) (consul_backup_repository_age_seconds) > 2 * max by (job) (consul_backup_interval_seconds)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The newest snapshot of {{ $labels.job }} in its repository is {{ $value | humanizeDuration }} old"
          description: "The leader's log shows why scheduled backups fail."

      - alert: KvorumVolumeBackupMissed
        expr: max by (job, volume) (consul_volume_backup_missed) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The backup of volume {{ $labels.volume }} has failed or is late"
          description: "The overview shows why. To try again: kvorum volume backup {{ $labels.volume }}"

      - alert: KvorumServiceCrashLooping
        expr: max by (job, service) (consul_service_problem{code="crash-loop"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Tasks of service {{ $labels.service }} keep exiting"
          description: "See: kvorum service logs {{ $labels.service }}"

      - alert: KvorumServiceOutOfMemory
        expr: max by (job, service) (consul_service_problem{code="out-of-memory"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "A task of service {{ $labels.service }} ran out of memory"
          description: "Raise the service's memory limit or reduce its memory use."
