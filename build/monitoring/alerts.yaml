# Alerts for Prometheus: list this file in rule_files. "kvactors status" says what to do about each.
groups:
  - name: kvactors
    rules:
      - alert: KvMemberDown                                     # a target counts as a member if it had member metrics in the last day, or has this alert
        expr: up == 0 and on (job, instance) (last_over_time(etcd_server_has_leader[1d]) or ALERTS{alertname="KvMemberDown"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: A cluster of three keeps working without one member, but stops if a second fails.
      - alert: KvNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader: writes wait"
          description: Fewer than half of the members can reach each other. Their logs name the members that they cannot reach, and why.
      - alert: KvReplicaBehind
        expr: kvactors_replica_lag_seconds > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The data of the replica {{ $labels.instance }} is more than a minute old"
          description: It is cut off from the voters, or too slow. A recovery from it would lose the later writes.
      - alert: KvPeerLost
        expr: etcd_network_active_peers == 0 and etcd_network_known_peers == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach member {{ $labels.Remote }}"
          description: That member is down, or the network between the two is.
      - alert: KvLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has seen {{ $value | humanize }} changes of leader in 15 minutes"
          description: A slow disk or network, or a machine without free CPU time. Each change pauses writes briefly.
      - alert: KvDiskSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5 or kvactors_disk_wait_seconds > 5
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a write"
          description: Each write waits for the disks of a majority.
      - alert: KvDiskNearlyFull
        expr: kvactors_disk_free_bytes / (kvactors_disk_size_bytes > 0) < 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.directory }} disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} left"
          description: A member whose disk is full stops.
      - alert: KvSegmentDamaged
        expr: increase(kvactors_segments_damaged_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has found a damaged checkpoint segment on its disk"
          description: "Its log names the file. The member writes it again if it can. See \"Damaged files\" in docs/operating/recovery.md."
      - alert: KvValueLost
        expr: kvactors_values_lost > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has lost {{ $value }} values of old revisions"
          description: "It serves, but snapshots and backups fail until a compaction. See \"A lost old revision\" in docs/operating/recovery.md."
      - alert: KvNearlyFull
        expr: (etcd_mvcc_db_total_size_in_bytes - kvactors_events_bytes) / etcd_server_quota_backend_bytes > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The store of {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota"
          description: "At 100 % writes are refused. See \"The store is full\" in docs/operating/recovery.md."
      - alert: KvTenantNearlyFull
        expr: max without (instance, pod) (kvactors_tenant_bytes / (kvactors_tenant_quota_bytes > 0)) > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The tenant {{ $labels.tenant }} uses {{ $value | humanizePercentage }} of its quota"
          description: "At 100 % its writes are refused; other tenants are not affected. See \"A tenant is full\" in docs/operating/tenants.md."
      - alert: KvTenantFullByOtherClaims
        expr: max without (instance, pod) (kvactors_tenant_full_by_other_claims) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The tenant {{ $labels.tenant }} is full because others claim its history"
          description: "It cannot make room itself. kvactors tenant list names the claim. Shorten that, or raise the quota."
      - alert: KvEventsNearlyFull
        expr: kvactors_events_bytes / kvactors_events_quota_bytes > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Persistent actors use {{ $value | humanizePercentage }} of their quota on {{ $labels.instance }}"
          description: "At 100 % their new events are rejected; other clients are not affected. See \"Limits\" in docs/guides/persistence.md."
      - alert: KvKeyMemoryNearlyFull
        expr: kvactors_key_memory_bytes / kvactors_key_memory_limit_bytes > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Keys use {{ $value | humanizePercentage }} of their memory on {{ $labels.instance }}"
          description: "At 100 % the cluster rejects writes. See \"When the keys do not fit\" in docs/operating/memory.md."
      - alert: KvRetentionDoesNotFit
        expr: kvactors_retention_does_not_fit > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The history that {{ $labels.instance }} has promised is filling the store"
          description: "Writes stop before the retention is shortened. See \"A retention is a promise\" in docs/operating/history.md."
      - alert: KvAlarm
        expr: etcd_debugging_server_alarms == 1
        labels: { severity: critical }
        annotations:
          summary: "Member {{ $labels.server_id }} has the alarm {{ $labels.alarm_type }}"
          description: Writes are refused until its cause is gone and the alarm is disarmed.
      - alert: KvMembersDiffer
        expr: increase(kvactors_differing_members_total[1h]) > 0 or etcd_debugging_server_alarms{alarm_type="CORRUPT"} == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports that a member's data differs from the others'"
          description: "The leader's log names the member and the first keys that differ (\"found data inconsistency\")."
      - alert: KvClusterSplit
        expr: increase(kvactors_lineage_conflicts_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has found a member with the same cluster id and data of another lineage"
          description: "Its log names that member. One of the two has stopped, and its last log line says what to do. See \"A split cluster\" in docs/operating/recovery.md."
      - alert: KvMemberReplaced
        expr: increase(kvactors_replaced_members_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports a member replacement within the last hour"
          description: "The member had lost its data or could not use it; its log says why. With --manage-members it copies the others' data automatically."
      - alert: KvCertificateEnds
        expr: |
          kvactors_certificate_end_timestamp_seconds - time() < 14 * 86400
          unless kvactors_certificate_end_timestamp_seconds - time()
            > (kvactors_certificate_end_timestamp_seconds - kvactors_certificate_start_timestamp_seconds) / 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: Replace the certificate's files. They are read without a restart.
      - alert: KvFilesNearlyUsedUp
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) etcd_server_has_leader
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file handles in use"
          description: It will refuse client connections. Raise LimitNOFILE, or find the client that opens so many connections.
      - alert: KvOverloaded
        expr: kvactors_overload_ratio > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses or misses {{ $value | humanizePercentage }} of its waiting requests; bottleneck: {{ $labels.shortage }}"
          description: "kvactors status names the client that sends the most. See \"Overload\" in docs/operating/operations.md."
      - alert: KvBackupOld
        # The age does not depend on the member's date. Release 0.1.0 only has the timestamp.
        expr: (kvactors_backup_age_seconds or time() - kvactors_backup_newest_timestamp_seconds) > 2 * (kvactors_backup_interval_seconds > 0)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no new backup"
          description: "Its log says why (\"failed to save a backup\"). The service keeps running."
      - alert: KvBackupsOfOtherHistory
        expr: kvactors_backup_unrelated_histories > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The backup directory of {{ $labels.instance }} has backups of another history of this cluster"
          description: The cluster may have started empty while the directory was not mounted. Compare them with "kvactors backups DIR".
      - alert: KvContinuousBackupBehind
        expr: kvactors_continuous_backup_lag_seconds > 180
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has not seen its writes of the last {{ $value | humanizeDuration }} in the continuous backup"
          description: If all members report this, a disaster would lose these writes. The web UI and the members' logs say why.
      - alert: KvContinuousBackupFailing
        expr: kvactors_continuous_backup_failing > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use the continuous backup"
          description: The web UI says why. The service keeps running, and another member uploads if it can.
      - alert: KvContinuousBackupUnverified
        expr: kvactors_continuous_backup_verified_age_seconds > 1800
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no recent point of the continuous backup that was read back"
          description: A restore may fail. The web UI and "kvactors backups LOCATION" show the newest verified point, and what is wrong.
      - alert: KvContinuousBackupMembersDisagree
        expr: kvactors_continuous_backup_disagreeing_members > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has another backup location or key than other members"
          description: Parts of the backup may need a key that nobody has saved, or be elsewhere. The web UI and the log name the members.
      - alert: KvContinuousBackupDamaged
        expr: increase(kvactors_continuous_backup_repairs_total[30m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has replaced a missing, archived or altered object of the continuous backup"
          description: Earlier points may be lost. The log names the object. Check the bucket's lifecycle rules.
      - alert: KvBackupRetentionFailing
        expr: kvactors_backup_retention_failing > 0 or kvactors_continuous_backup_retention_failing > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot delete expired backups"
          description: They keep using space. The web UI and the log say why.
      - alert: KvContinuousBackupGap
        expr: increase(kvactors_continuous_backup_gaps_total[30m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has left a gap in the continuous backup"
          description: Some changes were not uploaded in time, so their states cannot be restored. "kvactors backups LOCATION" lists the gap.
      - alert: KvContinuousBackupOfOtherHistory
        expr: kvactors_continuous_backup_unrelated_timelines > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The continuous backup of {{ $labels.instance }} has a timeline of another history of this cluster"
          description: The cluster may have started empty or lost writes. Compare the timelines with "kvactors backups LOCATION".
      - alert: KvAuditLost
        expr: increase(kvactors_audit_lost_lines_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log"
          description: Its log has the reason. Changes are still applied, but not recorded.
      - alert: KvExtensionFailing
        expr: increase(kvactors_extension_failures_total[5m]) > 2.5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The extension {{ $labels.extension }} keeps failing on {{ $labels.instance }}"
          description: The member restarts it, and keeps serving clients. "kvactors status" and the log have the error.
      - alert: KvExtensionStuck
        expr: kvactors_extension_stuck_seconds > 60
        labels: { severity: warning }
        annotations:
          summary: "The extension {{ $labels.extension }} is stuck on {{ $labels.instance }}"
          description: A handler waits or blocks, and later changes wait for it. Check the systems that it calls.
