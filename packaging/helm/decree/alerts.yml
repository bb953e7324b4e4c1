# SPDX-License-Identifier: MIT
# Alerts for Prometheus, on one cluster whose members are the targets of the job "decree". For a second cluster, copy this file
# and replace the job's name. The Helm chart takes the first group.
groups:
  - name: decree
    rules:
      - alert: DecreeNoLeader
        expr: (max(etcd_server_has_leader{job="decree"}) or vector(0)) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No member reports a leader, so writes fail. Run decree diagnose, and read the members' logs.
      - alert: DecreeMemberDown
        expr: up{job="decree"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A member is down, or waits for its admission. Its log says why.
      - alert: DecreeMemberCutOff
        expr: etcd_server_has_leader{job="decree"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The member knows no leader. Run decree diagnose.
      - alert: DecreeMemberEmptied
        expr: max(decree_members_emptied{job="decree"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A member has lost its data. Run decree member status, and replace it.
      - alert: DecreeChangeStuck
        expr: max(decree_members_changing{job="decree"}) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A change of members does not end. Run decree member status.
      - alert: DecreeTrouble
        expr: decree_trouble{job="decree"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The member has a problem, which decree status names.
      - alert: DecreeQuotaNear
        expr: etcd_mvcc_db_total_size_in_use_in_bytes{job="decree"} > 0.8 * (etcd_server_quota_backend_bytes{job="decree"} > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The store is near its quota. Keep less history, or raise the quota.
      - alert: DecreeMemoryNear
        expr: decree_memory_state_bytes{job="decree"} > 0.8 * decree_memory_state_limit_bytes{job="decree"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The memory of the member is nearly full. Raise its limit.
      - alert: DecreeDiskNear
        expr: decree_disk_available_bytes{job="decree"} < decree_checkpoint_bytes{job="decree"} + 1e9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The next checkpoint may not fit. Enlarge the volume.
      - alert: DecreeLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="decree"}[15m]) > 4
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The leader changes often, so a disk or a link is slow.
      - alert: DecreeRepaired
        expr: increase(decree_repairs_total{job="decree"}[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The member has repaired its data. Check its disk and its memory.
      - alert: DecreeCertificateExpires
        expr: decree_tls_certificate_expiry_timestamp_seconds{job="decree"} - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A certificate expires within 30 days. Renew those of the clients too.

  # Delete this group if you keep no running backup.
  - name: decree-backup
    rules:
      # A member sends to the backup each second, even without writes.
      - alert: DecreeBackupStopped
        expr: (sum(rate(grpc_server_msg_sent_total{job="decree",grpc_service="decree.v1.Backup"}[5m])) or vector(0)) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No backup follows the cluster. Run journalctl -u decree-backup on its machine.
      # This needs the node exporter with --collector.systemd on the backup's machine. A copy has succeeded if its unit has run
      # lately, and is now inactive. A short run falls between two scrapes, and shows only in its timer. The timer counts a
      # minute late, because the unit is also inactive just before its run.
      # Raise `for` if one copy takes longer, or if you make the timer slower.
      - alert: DecreeBackupCopyFails
        expr: >-
          max_over_time(node_systemd_unit_state{name="decree-backup-copy.service",state="inactive"}[15m])
          unless (node_systemd_unit_state{name="decree-backup-copy.service",state="inactive"} == 1 and ignoring(name, state, type) (
            max_over_time(node_systemd_unit_state{name="decree-backup-copy.service",state="activating"}[5m]) == 1
            or delta(node_systemd_timer_last_trigger_seconds{name="decree-backup-copy.timer"}[5m] offset 1m) > 0))
          or absent(node_systemd_unit_state{name="decree-backup-copy.service"})
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: >-
            No copy of the backup is known to have succeeded for 20 minutes. On its machine, run journalctl -u decree-backup-copy,
            and check that decree-backup-copy.timer and the node exporter run.
