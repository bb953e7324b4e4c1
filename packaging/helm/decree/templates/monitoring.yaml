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
        {{- $rules := (first (.Files.Get "alerts.yml" | replace "{job=\"decree\"}" $of | fromYaml).groups).rules }}
        {{- $own := list (list "VotersDiffer" "15m" (print "max(decree_voters" $of ") != " .Values.replicas)
          "The voters are not the replicas. Run decree member status.") }}
        {{- if .Values.backup.enabled }}
        {{- $time := printf "max(kube_cronjob_status_last_%%s_time{namespace=%q,cronjob=\"%s-backup\"})" .Release.Namespace (include "decree.name" .) }}
        {{- $own = append $own (list "BackupFails" "90m"
          (printf "%s > (%s or vector(0))" (printf $time "schedule") (printf $time "successful"))
          "A backup is due, and none has succeeded since. Read the events and the log of its job.") }}
        {{- end }}
        {{- range $own }}
        {{- $rules = append $rules (dict "alert" (print "Decree" (index . 0)) "for" (index . 1) "expr" (index . 2)
          "labels" (dict "severity" "warning") "annotations" (dict "summary" (index . 3))) }}
        {{- end }}
        {{- /* A missing pod is no target of Prometheus, so the chart counts those that answer. */}}
        {{- $expressions := dict "DecreeMemberDown" (print "(sum(up" $of ") or vector(0)) < " .Values.replicas) }}
        {{- range $rules }}
        - alert: {{ .alert }}
          expr: {{ get $expressions .alert | default .expr | quote }}
          for: {{ .for }}
          labels: {severity: {{ .labels.severity }}, namespace: {{ $.Release.Namespace | quote }}, job: {{ $job | quote }}}
          annotations: {summary: {{ .annotations.summary | quote }}}
        {{- end }}
{{- end }}
