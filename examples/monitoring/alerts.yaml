# Alerts for a muster cluster whose members are scraped as the job "muster". Each `runbook` is a paragraph that says what to do.
# Tried by alerts.test.yaml: promtool test rules alerts.test.yaml

groups:
  - name: muster
    rules:
      - alert: MusterNoLeader
        expr: |
          (
            sum by (job) (etcd_server_has_leader{job="muster"})
            or
            0 * count by (job) (up{job="muster"})
          ) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No member has a leader, so nothing can be written
          runbook: docs/monitoring.md#musternoleader

      - alert: MusterNoMargin
        expr: |
          (sum by (job) (etcd_server_has_leader{job="muster"}) <= floor(count by (job) (up{job="muster"}) / 2) + 1) > 0
          and
          count by (job) (up{job="muster"}) > 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Only {{ $value }} members are healthy; if one more is lost, nothing can be written
          runbook: docs/monitoring.md#musternomargin

      - alert: MusterMemberDown
        expr: up{job="muster"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: docs/monitoring.md#mustermemberdown

      - alert: MusterMemberCutOff
        expr: |
          etcd_server_has_leader{job="muster"} == 0
          and on (job)
          sum by (job) (etcd_server_has_leader{job="muster"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs, but does not reach the leader that the others follow"
          runbook: docs/monitoring.md#mustermembercutoff

      - alert: MusterLeaderChanges
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job="muster"}[15m])) >= 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The leader changed {{ $value | printf "%.0f" }} times in 15 minutes; writes wait each time
          runbook: docs/monitoring.md#musterleaderchanges

      - alert: MusterDiskSlow
        expr: |
          histogram_quantile(
            0.99,
            sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="muster"}[5m]))
          ) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to fsync (p99)
          runbook: docs/monitoring.md#musterdiskslow

      - alert: MusterDiskFull
        expr: |
          muster_disk_free_bytes{job="muster"} < 10e9
          and
          muster_disk_free_bytes{job="muster"} < 0.1 * muster_disk_size_bytes{job="muster"}
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left; the member refuses writes when it is full
          runbook: docs/monitoring.md#musterdiskfull

      - alert: MusterDiskFilling
        expr: |
          predict_linear(muster_disk_free_bytes{job="muster"}[6h], 24 * 3600) < 0
          and
          muster_disk_free_bytes{job="muster"} < 0.5 * muster_disk_size_bytes{job="muster"}
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within a day at this rate
          runbook: docs/monitoring.md#musterdiskfilling

      - alert: MusterMemoryLow
        expr: muster_alarm{job="muster", code="MUSTER_LOW_MEMORY"} > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running out of memory for its keys"
          runbook: docs/monitoring.md#mustermemorylow

      - alert: MusterViewIncomplete
        expr: muster_alarm{job="muster", code="MUSTER_VIEW_INCOMPLETE"} > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} leaves instances or tags out of its catalog or DNS"
          runbook: docs/monitoring.md#musterviewincomplete

      - alert: MusterNoSpace
        expr: muster_alarm{job="muster", code="MUSTER_NO_SPACE"} > 0
        labels: { severity: critical }
        annotations:
          summary: Too few members have free space, so writes that need more are refused
          runbook: docs/monitoring.md#musternospace

      - alert: MusterClockDiffers
        expr: muster_alarm{job="muster", code="MUSTER_CLOCK_DIFFERS"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The clock of {{ $labels.instance }} differs from that of most members
          runbook: docs/monitoring.md#musterclockdiffers

      - alert: MusterDataDamaged
        expr: muster_alarm{job="muster", code=~"MUSTER_DATA_DAMAGED|MUSTER_DATA_GONE"} > 0
        labels: { severity: critical }
        annotations:
          summary: Files of {{ $labels.instance }} have changed on its disk; it may not start on them again
          runbook: docs/monitoring.md#musterdatadamaged

      - alert: MusterDataDiffers
        expr: muster_alarm{job="muster", code=~"MUSTER_DATA_DIFFERS|MUSTER_LOGS_DIFFER"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} found that members hold different data"
          runbook: docs/monitoring.md#musterdatadiffers

      - alert: MusterTokenExpires
        expr: max by (job) (muster_tokens_expiring{job="muster"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Tokens that expire soon: {{ $value }}"
          runbook: docs/monitoring.md#mustertokenexpires

      - alert: MusterCertificateExpires
        expr: |
          muster_certificate_expiry_timestamp_seconds{job="muster"}
          and
          muster_certificate_warning_timestamp_seconds{job="muster"} < time()
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.side }} certificate of {{ $labels.instance }} expires at {{ $value | humanizeTimestamp }}
          runbook: docs/monitoring.md#mustercertificateexpires

      # What was not watched for 26 hours is too new to tell.
      - alert: MusterNoBackup
        expr: |
          max by (job) (muster_last_snapshot_timestamp_seconds{job="muster"}) < time() - 26 * 3600
          and
          count by (job) (up{job="muster"} offset 26h) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: No snapshot of the cluster has been saved for more than a day
          runbook: docs/monitoring.md#musternobackup

      # One that had no instance all day counts as retired.
      - alert: MusterServiceDown
        expr: |
          max by (job, service) (
            sum by (job, instance, service) (muster_service_instances{job="muster", status=~"passing|warning"})
            and on (job, instance)
            etcd_server_has_leader{job="muster"} == 1
          ) == 0
          and
          max by (job, service) (max_over_time(muster_service_instances{job="muster", status=~"passing|warning"}[1d])) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No instance of {{ $labels.service }} takes connections
          runbook: docs/monitoring.md#musterservicedown

      # For services that have no series of their own: there are more than 1000, or guests may not read their names.
      - alert: MusterServicesDown
        expr: |
          max by (job) (muster_services{job="muster", state="down"})
          - max by (job) (muster_services{job="muster", state="down"} offset 1h) > 0
          and
          max by (job) (muster_services_unlisted{job="muster"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} more services than an hour ago have no instance that takes connections"
          runbook: docs/monitoring.md#musterservicesdown

      - alert: MusterMassExpiry
        expr: max by (job) (muster_mass_expiry_services{job="muster"}) > 0
        labels: { severity: critical }
        annotations:
          summary: Most instances have stopped renewing in {{ $value }} of the services
          runbook: docs/monitoring.md#mustermassexpiry

      - alert: MusterMemberStale
        expr: muster_data_age_seconds{job="muster"} > 10
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The data of {{ $labels.instance }} may be {{ $value }} seconds old
          runbook: docs/monitoring.md#mustermemberstale

      - alert: MusterNameLookupsSlow
        expr: muster_slow_host_names{job="muster"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: DNS look-ups of {{ $labels.instance }} run into timeouts
          runbook: docs/monitoring.md#musternamelookupsslow

      - alert: MusterVersionsDiffer
        expr: count by (job) (count by (job, version) (muster_build_info{job="muster"})) > 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Members have run {{ $value }} different versions for an hour
          runbook: docs/monitoring.md#musterversionsdiffer
