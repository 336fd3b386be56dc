# Each alert fires in one case and keeps quiet in the other: promtool test rules alerts.test.yaml

rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: no member has a leader
    interval: 1m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m2"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m3"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "0x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m2"}'
        values: "0x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m3"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 2m
        alertname: MusterNoLeader
        exp_alerts:
          - exp_labels: { job: muster, severity: critical }
            exp_annotations:
              summary: No member has a leader, so nothing can be written
              runbook: docs/monitoring.md#musternoleader

  - name: no member answers
    interval: 1m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "0x20"
      - series: 'up{job="muster", instance="m2"}'
        values: "0x20"
      - series: 'up{job="muster", instance="m3"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 2m
        alertname: MusterNoLeader
        exp_alerts:
          - exp_labels: { job: muster, severity: critical }
            exp_annotations:
              summary: No member has a leader, so nothing can be written
              runbook: docs/monitoring.md#musternoleader

  - name: one of three members has no leader
    interval: 1m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m2"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m3"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m2"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m3"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 10m
        alertname: MusterNoLeader
        exp_alerts: []

  - name: two of three members are at work
    interval: 1m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m2"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m3"}'
        values: "0x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m2"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 10m
        alertname: MusterNoMargin
        exp_alerts:
          - exp_labels: { job: muster, severity: critical }
            exp_annotations:
              summary: Only 2 members are healthy; if one more is lost, nothing can be written
              runbook: docs/monitoring.md#musternomargin

  - name: four of five members are at work
    interval: 1m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m2"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m3"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m4"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m5"}'
        values: "0x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m2"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m3"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m4"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 10m
        alertname: MusterNoMargin
        exp_alerts: []

  - name: a member that is alone has no margin to lose
    interval: 1m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 10m
        alertname: MusterNoMargin
        exp_alerts: []

  - name: a member does not answer
    interval: 1m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m2"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 6m
        alertname: MusterMemberDown
        exp_alerts:
          - exp_labels: { instance: m2, job: muster, severity: warning }
            exp_annotations:
              summary: m2 does not answer
              runbook: docs/monitoring.md#mustermemberdown

  - name: a member restarts
    interval: 1m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'up{job="muster", instance="m2"}'
        values: "1x3 0x2 1x10"
    alert_rule_test:
      - eval_time: 7m
        alertname: MusterMemberDown
        exp_alerts: []

  - name: a member is cut off
    interval: 1m
    input_series:
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m2"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m3"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 6m
        alertname: MusterMemberCutOff
        exp_alerts:
          - exp_labels: { instance: m3, job: muster, severity: warning }
            exp_annotations:
              summary: m3 runs, but does not reach the leader that the others follow
              runbook: docs/monitoring.md#mustermembercutoff

  - name: all members are without a leader, which is another alert
    interval: 1m
    input_series:
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "0x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m2"}'
        values: "0x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m3"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 6m
        alertname: MusterMemberCutOff
        exp_alerts: []

  - name: the leader changes every other minute
    interval: 1m
    input_series:
      - series: 'etcd_server_leader_changes_seen_total{job="muster", instance="m1"}'
        values: "0 0 1 1 2 2 3 3 4 4 5 5 6 6 7 7 8 8 9 9 10 10 11 11 12"
    alert_rule_test:
      - eval_time: 24m
        alertname: MusterLeaderChanges
        exp_alerts:
          - exp_labels: { job: muster, severity: warning }
            exp_annotations:
              summary: The leader changed 8 times in 15 minutes; writes wait each time
              runbook: docs/monitoring.md#musterleaderchanges

  - name: the leader changes once
    interval: 1m
    input_series:
      - series: 'etcd_server_leader_changes_seen_total{job="muster", instance="m1"}'
        values: "1x10 2x20"
    alert_rule_test:
      - eval_time: 20m
        alertname: MusterLeaderChanges
        exp_alerts: []

  - name: every tenth write takes half a second
    interval: 1m
    input_series:
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="muster", instance="m1", le="0.004"}'
        values: "0+90x20"
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="muster", instance="m1", le="0.256"}'
        values: "0+90x20"
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="muster", instance="m1", le="0.512"}'
        values: "0+100x20"
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="muster", instance="m1", le="+Inf"}'
        values: "0+100x20"
    alert_rule_test:
      - eval_time: 16m
        alertname: MusterDiskSlow
        exp_alerts:
          - exp_labels: { instance: m1, job: muster, severity: warning }
            exp_annotations:
              summary: The disk of m1 takes 486.4ms to fsync (p99)
              runbook: docs/monitoring.md#musterdiskslow

  - name: one write in a thousand takes half a second
    interval: 1m
    input_series:
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="muster", instance="m1", le="0.004"}'
        values: "0+999x20"
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="muster", instance="m1", le="0.256"}'
        values: "0+999x20"
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="muster", instance="m1", le="0.512"}'
        values: "0+1000x20"
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="muster", instance="m1", le="+Inf"}'
        values: "0+1000x20"
    alert_rule_test:
      - eval_time: 16m
        alertname: MusterDiskSlow
        exp_alerts: []

  - name: a disk is nearly full
    interval: 1m
    input_series:
      - series: 'muster_disk_free_bytes{job="muster", instance="m1"}'
        values: "1073741824x10"
      - series: 'muster_disk_size_bytes{job="muster", instance="m1"}'
        values: "50e9x10"
    alert_rule_test:
      - eval_time: 6m
        alertname: MusterDiskFull
        exp_alerts:
          - exp_labels: { instance: m1, job: muster, severity: critical }
            exp_annotations:
              summary: The disk of m1 has 1GiB left; the member refuses writes when it is full
              runbook: docs/monitoring.md#musterdiskfull

  - name: little is left of a huge disk, which is much
    interval: 1m
    input_series:
      - series: 'muster_disk_free_bytes{job="muster", instance="m1"}'
        values: "50e9x10"
      - series: 'muster_disk_size_bytes{job="muster", instance="m1"}'
        values: "2000e9x10"
    alert_rule_test:
      - eval_time: 6m
        alertname: MusterDiskFull
        exp_alerts: []

  - name: a disk gets full within hours
    interval: 1m
    input_series:
      - series: 'muster_disk_free_bytes{job="muster", instance="m1"}'
        values: "20e9-100e6x100"
      - series: 'muster_disk_size_bytes{job="muster", instance="m1"}'
        values: "50e9x100"
    alert_rule_test:
      - eval_time: 90m
        alertname: MusterDiskFilling
        exp_alerts:
          - exp_labels: { instance: m1, job: muster, severity: warning }
            exp_annotations:
              summary: The disk of m1 will be full within a day at this rate
              runbook: docs/monitoring.md#musterdiskfilling

  - name: a disk gets full within weeks
    interval: 1m
    input_series:
      - series: 'muster_disk_free_bytes{job="muster", instance="m1"}'
        values: "20e9-1e6x100"
      - series: 'muster_disk_size_bytes{job="muster", instance="m1"}'
        values: "50e9x100"
    alert_rule_test:
      - eval_time: 90m
        alertname: MusterDiskFilling
        exp_alerts: []

  - name: a table has changed on the disk
    interval: 1m
    input_series:
      - series: 'muster_alarm{job="muster", instance="m1", code="MUSTER_DATA_DAMAGED"}'
        values: "1x5"
    alert_rule_test:
      - eval_time: 1m
        alertname: MusterDataDamaged
        exp_alerts:
          - exp_labels: { instance: m1, code: MUSTER_DATA_DAMAGED, job: muster, severity: critical }
            exp_annotations:
              summary: Files of m1 have changed on its disk; it may not start on them again
              runbook: docs/monitoring.md#musterdatadamaged

  - name: data that differ are not damaged
    interval: 1m
    input_series:
      - series: 'muster_alarm{job="muster", instance="m1", code="MUSTER_DATA_DIFFERS"}'
        values: "1x5"
    alert_rule_test:
      - eval_time: 1m
        alertname: MusterDataDamaged
        exp_alerts: []

  - name: members hold different data
    interval: 1m
    input_series:
      - series: 'muster_alarm{job="muster", instance="m1", code="MUSTER_DATA_DIFFERS"}'
        values: "1x5"
    alert_rule_test:
      - eval_time: 1m
        alertname: MusterDataDiffers
        exp_alerts:
          - exp_labels: { instance: m1, code: MUSTER_DATA_DIFFERS, job: muster, severity: critical }
            exp_annotations:
              summary: m1 found that members hold different data
              runbook: docs/monitoring.md#musterdatadiffers

  - name: damaged data do not differ
    interval: 1m
    input_series:
      - series: 'muster_alarm{job="muster", instance="m1", code="MUSTER_DATA_DAMAGED"}'
        values: "1x5"
    alert_rule_test:
      - eval_time: 1m
        alertname: MusterDataDiffers
        exp_alerts: []

  - name: a certificate is good for a week
    interval: 1m
    input_series:
      - series: 'muster_certificate_expiry_timestamp_seconds{job="muster", instance="m1", side="peer"}'
        values: "604800x20"
      - series: 'muster_certificate_warning_timestamp_seconds{job="muster", instance="m1", side="peer"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 15m
        alertname: MusterCertificateExpires
        exp_alerts:
          - exp_labels: { instance: m1, side: peer, job: muster, severity: warning }
            exp_annotations:
              summary: The peer certificate of m1 expires at 1970-01-08 00:00:00 +0000 UTC
              runbook: docs/monitoring.md#mustercertificateexpires

  - name: a certificate of one day is not due yet, and a CA with a month left is
    interval: 1m
    input_series:
      - series: 'muster_certificate_expiry_timestamp_seconds{job="muster", instance="m1", side="client"}'
        values: "86400x20"
      - series: 'muster_certificate_warning_timestamp_seconds{job="muster", instance="m1", side="client"}'
        values: "69120x20"
      - series: 'muster_certificate_expiry_timestamp_seconds{job="muster", instance="m1", side="peer"}'
        values: "2592000x20"
      - series: 'muster_certificate_warning_timestamp_seconds{job="muster", instance="m1", side="peer"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 15m
        alertname: MusterCertificateExpires
        exp_alerts:
          - exp_labels: { instance: m1, side: peer, job: muster, severity: warning }
            exp_annotations:
              summary: The peer certificate of m1 expires at 1970-01-31 00:00:00 +0000 UTC
              runbook: docs/monitoring.md#mustercertificateexpires

  - name: two tokens are due, and are then replaced
    interval: 1m
    input_series:
      - series: 'muster_tokens_expiring{job="muster", instance="m1"}'
        values: "2x20 0x20"
    alert_rule_test:
      - eval_time: 15m
        alertname: MusterTokenExpires
        exp_alerts:
          - exp_labels: { job: muster, severity: warning }
            exp_annotations:
              summary: "Tokens that expire soon: 2"
              runbook: docs/monitoring.md#mustertokenexpires
      - eval_time: 30m
        alertname: MusterTokenExpires
        exp_alerts: []

  - name: a certificate is good for a month
    interval: 1m
    input_series:
      - series: 'muster_certificate_expiry_timestamp_seconds{job="muster", instance="m1", side="peer"}'
        values: "2592000x20"
      - series: 'muster_certificate_warning_timestamp_seconds{job="muster", instance="m1", side="peer"}'
        values: "86400x20"
    alert_rule_test:
      - eval_time: 15m
        alertname: MusterCertificateExpires
        exp_alerts: []

  - name: the last snapshot was taken 27 hours ago
    interval: 5m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x400"
      - series: 'muster_last_snapshot_timestamp_seconds{job="muster", instance="m1"}'
        values: "3600x400"
    alert_rule_test:
      - eval_time: 29h
        alertname: MusterNoBackup
        exp_alerts:
          - exp_labels: { job: muster, severity: warning }
            exp_annotations:
              summary: No snapshot of the cluster has been saved for more than a day
              runbook: docs/monitoring.md#musternobackup

  - name: a member is back that has not heard of the snapshot of today
    interval: 5m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x400"
      - series: 'muster_last_snapshot_timestamp_seconds{job="muster", instance="m1"}'
        values: "3600x200 60000x200"
      - series: 'muster_last_snapshot_timestamp_seconds{job="muster", instance="m2"}'
        values: "3600x400"
    alert_rule_test:
      - eval_time: 29h
        alertname: MusterNoBackup
        exp_alerts: []

  - name: the cluster is an hour old and was never saved
    interval: 5m
    input_series:
      - series: 'up{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'muster_last_snapshot_timestamp_seconds{job="muster", instance="m1"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 1h
        alertname: MusterNoBackup
        exp_alerts: []

  - name: the last instance of a service is gone, and a member that is cut off does not know
    interval: 1m
    input_series:
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'etcd_server_has_leader{job="muster", instance="m2"}'
        values: "0x20"
      - series: 'muster_service_instances{job="muster", instance="m1", service="web", status="passing"}'
        values: "2x5 0x15"
      - series: 'muster_service_instances{job="muster", instance="m2", service="web", status="passing"}'
        values: "2x20"
    alert_rule_test:
      - eval_time: 8m
        alertname: MusterServiceDown
        exp_alerts:
          - exp_labels: { service: web, job: muster, severity: critical }
            exp_annotations:
              summary: No instance of web takes connections
              runbook: docs/monitoring.md#musterservicedown

  - name: an instance with a warning takes connections
    interval: 1m
    input_series:
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'muster_service_instances{job="muster", instance="m1", service="web", status="passing"}'
        values: "2x5 0x15"
      - series: 'muster_service_instances{job="muster", instance="m1", service="web", status="warning"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 8m
        alertname: MusterServiceDown
        exp_alerts: []

  - name: a service that was given up long ago
    interval: 1m
    input_series:
      - series: 'etcd_server_has_leader{job="muster", instance="m1"}'
        values: "1x20"
      - series: 'muster_service_instances{job="muster", instance="m1", service="old", status="passing"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 8m
        alertname: MusterServiceDown
        exp_alerts: []

  - name: a member warns of its disk, and writes go on
    interval: 1m
    input_series:
      - series: 'muster_alarm{job="muster", instance="m1", code="MUSTER_LOW_SPACE"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 10m
        alertname: MusterNoSpace
        exp_alerts: []
      - eval_time: 10m
        alertname: MusterMemoryLow
        exp_alerts: []

  - name: a member warns of its memory
    interval: 1m
    input_series:
      - series: 'muster_alarm{job="muster", instance="m1", code="MUSTER_LOW_MEMORY"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 1m
        alertname: MusterMemoryLow
        exp_alerts:
          - exp_labels: { job: muster, instance: m1, code: MUSTER_LOW_MEMORY, severity: warning }
            exp_annotations:
              summary: m1 is running out of memory for its keys
              runbook: docs/monitoring.md#mustermemorylow

  - name: a member leaves something out of a view
    interval: 1m
    input_series:
      - series: 'muster_alarm{job="muster", instance="m1", code="MUSTER_VIEW_INCOMPLETE"}'
        values: "0x5 1x5"
    alert_rule_test:
      - eval_time: 4m
        alertname: MusterViewIncomplete
        exp_alerts: []
      - eval_time: 9m
        alertname: MusterViewIncomplete
        exp_alerts:
          - exp_labels: { job: muster, instance: m1, code: MUSTER_VIEW_INCOMPLETE, severity: warning }
            exp_annotations:
              summary: m1 leaves instances or tags out of its catalog or DNS
              runbook: docs/monitoring.md#musterviewincomplete

  - name: too few members have room, and one has a wrong clock
    interval: 1m
    input_series:
      - series: 'muster_alarm{job="muster", instance="m1", code="MUSTER_NO_SPACE"}'
        values: "1x20"
      - series: 'muster_alarm{job="muster", instance="m2", code="MUSTER_CLOCK_DIFFERS"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 1m
        alertname: MusterNoSpace
        exp_alerts:
          - exp_labels: { job: muster, instance: m1, code: MUSTER_NO_SPACE, severity: critical }
            exp_annotations:
              summary: Too few members have free space, so writes that need more are refused
              runbook: docs/monitoring.md#musternospace
      - eval_time: 5m
        alertname: MusterClockDiffers
        exp_alerts: []
      - eval_time: 11m
        alertname: MusterClockDiffers
        exp_alerts:
          - exp_labels: { job: muster, instance: m2, code: MUSTER_CLOCK_DIFFERS, severity: warning }
            exp_annotations:
              summary: The clock of m2 differs from that of most members
              runbook: docs/monitoring.md#musterclockdiffers

  - name: services are down that are not listed
    interval: 1m
    input_series:
      - series: 'muster_services{job="muster", instance="m1", state="down"}'
        values: "4x70 7x20"
      - series: 'muster_services_unlisted{job="muster", instance="m1"}'
        values: "500x90"
    alert_rule_test:
      - eval_time: 75m
        alertname: MusterServicesDown
        exp_alerts:
          - exp_labels: { job: muster, severity: critical }
            exp_annotations:
              summary: 3 more services than an hour ago have no instance that takes connections
              runbook: docs/monitoring.md#musterservicesdown

  - name: all services are listed, so each has an alert of its own
    interval: 1m
    input_series:
      - series: 'muster_services{job="muster", instance="m1", state="down"}'
        values: "4x70 7x20"
      - series: 'muster_services_unlisted{job="muster", instance="m1"}'
        values: "0x90"
    alert_rule_test:
      - eval_time: 75m
        alertname: MusterServicesDown
        exp_alerts: []

  - name: one member was forgotten by an update
    interval: 1m
    input_series:
      - series: 'muster_build_info{job="muster", instance="m1", version="2.0.0"}'
        values: "1x90"
      - series: 'muster_build_info{job="muster", instance="m2", version="2.0.0"}'
        values: "1x90"
      - series: 'muster_build_info{job="muster", instance="m3", version="1.3.0"}'
        values: "1x90"
    alert_rule_test:
      - eval_time: 61m
        alertname: MusterVersionsDiffer
        exp_alerts:
          - exp_labels: { job: muster, severity: warning }
            exp_annotations:
              summary: Members have run 2 different versions for an hour
              runbook: docs/monitoring.md#musterversionsdiffer

  - name: an update is under way
    interval: 1m
    input_series:
      - series: 'muster_build_info{job="muster", instance="m1", version="2.0.0"}'
        values: "1x90"
      - series: 'muster_build_info{job="muster", instance="m2", version="2.0.0"}'
        values: "1x90"
      - series: 'muster_build_info{job="muster", instance="m3", version="1.3.0"}'
        values: "1x90"
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterVersionsDiffer
        exp_alerts: []

  - name: most instances of a service stop renewing
    interval: 1m
    input_series:
      - series: 'muster_mass_expiry_services{job="muster", instance="m1"}'
        values: "0x5 2x5"
    alert_rule_test:
      - eval_time: 4m
        alertname: MusterMassExpiry
        exp_alerts: []
      - eval_time: 9m
        alertname: MusterMassExpiry
        exp_alerts:
          - exp_labels: { job: muster, severity: critical }
            exp_annotations:
              summary: Most instances have stopped renewing in 2 of the services
              runbook: docs/monitoring.md#mustermassexpiry

  - name: the disk of a follower hangs
    interval: 1m
    input_series:
      - series: 'muster_data_age_seconds{job="muster", instance="m1"}'
        values: "0.5x5 60x5"
    alert_rule_test:
      - eval_time: 4m
        alertname: MusterMemberStale
        exp_alerts: []
      - eval_time: 9m
        alertname: MusterMemberStale
        exp_alerts:
          - exp_labels: { job: muster, instance: m1, severity: warning }
            exp_annotations:
              summary: The data of m1 may be 60 seconds old
              runbook: docs/monitoring.md#mustermemberstale

  - name: the first name server is down
    interval: 1m
    input_series:
      - series: 'muster_slow_host_names{job="muster", instance="m1"}'
        values: "0x5 2x5"
    alert_rule_test:
      - eval_time: 4m
        alertname: MusterNameLookupsSlow
        exp_alerts: []
      - eval_time: 9m
        alertname: MusterNameLookupsSlow
        exp_alerts:
          - exp_labels: { job: muster, instance: m1, severity: warning }
            exp_annotations:
              summary: DNS look-ups of m1 run into timeouts
              runbook: docs/monitoring.md#musternamelookupsslow
