{{- /* SPDX-License-Identifier: MIT */}}
{{- if .Values.monitoring.enabled }}
{{- $job := print .Release.Namespace "/" (include "decree.name" .) }}
{{- $of := printf "{job=%q}" $job }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "decree.metadata" (list . "monitoring" (include "decree.name" .)) | nindent 2 }}
    {{- range $key, $value := .Values.monitoring.labels }}
    {{ $key }}: {{ $value | quote }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "decree.labels" (list . "member") | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - {targetLabel: job, replacement: {{ $job | quote }}}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "decree.metadata" (list . "monitoring" (include "decree.name" .)) | nindent 2 }}
    {{- range $key, $value := .Values.monitoring.labels }}
    {{ $key }}: {{ $value | quote }}
    {{- end }}
spec:
  groups:
    - name: decree
      rules:
        {{- $alerts := list
          (list "NoLeader" "critical" "1m" "(max(etcd_server_has_leader@) or vector(0)) == 0"
            "No member has a leader, so writes fail. Read the logs of the pods.")
          (list "MemberDown" "warning" "5m" (print "(sum(up@) or vector(0)) < " .Values.replicas)
            "A replica is down, or waits for its admission. Its log says for what.")
          (list "VotersDiffer" "warning" "15m" (print "max(decree_voters@) != " .Values.replicas)
            "The voters are not the replicas. Run decree member status.")
          (list "ChangeStuck" "warning" "30m" "max(decree_members_changing@) == 1"
            "A change of members does not end. Run decree member status.")
          (list "Trouble" "warning" "5m" "decree_trouble@ == 1"
            "The member has a problem, which decree status names.")
          (list "QuotaNear" "warning" "10m" "etcd_mvcc_db_total_size_in_use_in_bytes@ > 0.8 * (etcd_server_quota_backend_bytes@ > 0)"
            "The store is near its quota. Keep less history, or raise the quota.")
          (list "MemoryNear" "warning" "10m" "decree_memory_state_bytes@ > 0.8 * decree_memory_state_limit_bytes@"
            "The memory of the member is nearly full. Raise its limit.")
          (list "DiskNear" "warning" "10m" "decree_disk_available_bytes@ < decree_checkpoint_bytes@ + 1e9"
            "The next checkpoint may not fit. Enlarge the volume.")
          (list "LeaderChanges" "warning" "15m" "increase(etcd_server_leader_changes_seen_total@[15m]) > 4"
            "The leader changes often, so a disk or a link is slow.")
          (list "Repaired" "warning" "1m" "increase(decree_repairs_total@[1h]) > 0"
            "The member has repaired its data. Check its disk and its memory.")
          (list "CertificateExpires" "warning" "10m" "decree_tls_certificate_expiry_timestamp_seconds@ - time() < 30 * 86400"
            "A certificate expires within 30 days.")
        }}
        {{- if .Values.backup.enabled }}
        {{- $time := printf "max(kube_cronjob_status_last_%%s_time{namespace=%q,cronjob=\"%s-backup\"})" .Release.Namespace (include "decree.name" .) }}
        {{- $alerts = append $alerts (list "BackupFails" "warning" "90m"
          (printf "%s > (%s or vector(0))" (printf $time "schedule") (printf $time "successful"))
          "A backup is due, and none has succeeded since. Read the events and the log of its job.") }}
        {{- end }}
        {{- range $alerts }}
        - alert: Decree{{ index . 0 }}
          expr: {{ index . 3 | replace "@" $of | quote }}
          for: {{ index . 2 }}
          labels: {severity: {{ index . 1 }}, namespace: {{ $.Release.Namespace | quote }}, job: {{ $job | quote }}}
          annotations: {summary: {{ index . 4 | quote }}}
        {{- end }}
{{- end }}
