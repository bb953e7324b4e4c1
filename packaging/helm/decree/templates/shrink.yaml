{{- /* SPDX-License-Identifier: MIT */}}
{{- /* Before an upgrade deletes pods, their members leave the cluster. If that fails, the upgrade changes nothing. */}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "replicas" 0 | int }}
{{- if and (gt $running (int .Values.replicas)) (not .Values.restoreFile) (not .Values.recoverPod) }}
{{- $kept := list }}
{{- range until (int .Values.replicas) }}
{{- $kept = append $kept (print $.Release.Name "-" .) }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . "shrink" (print .Release.Name "-shrink")) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  template:
    metadata:
      labels:
        {{- include "decree.labels" (list . "shrink") | nindent 8 }}
    spec:
      {{- include "decree.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: shrink
          {{- include "decree.container" . | nindent 10 }}
          {{- include "decree.smallResources" . | nindent 10 }}
          command: [decree, member, set, {{ join "," $kept | quote }}, --wait-timeout=1m]
          env:
            {{- include "decree.clientEnv" (list . (print .Release.Name "-0." (include "decree.domain" .))) | nindent 12 }}
          {{- if .Values.tls.enabled }}
          volumeMounts:
            {{- include "decree.tlsMounts" (list . "root") | indent 12 }}
      volumes:
        {{- include "decree.tlsVolumes" (list . "root") | indent 8 }}
          {{- end }}
{{- end }}
