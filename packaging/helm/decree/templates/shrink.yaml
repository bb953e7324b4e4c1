{{- /* SPDX-License-Identifier: MIT */}}
{{- /* Before an upgrade deletes pods, their members leave the cluster. If that fails, the upgrade changes nothing. */}}
{{- if (include "decree.state" . | fromJson).shrinks }}
{{- $kept := list }}
{{- range until (int .Values.replicas) }}
{{- $kept = append $kept (print (include "decree.name" $) "-" .) }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . "shrink" (print (include "decree.name" .) "-shrink")) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  template:
    metadata:
      {{- include "decree.podMetadata" (list . "shrink") | nindent 6 }}
    spec:
      {{- include "decree.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: shrink
          {{- include "decree.container" . | nindent 10 }}
          {{- include "decree.smallResources" . | nindent 10 }}
          command: [decree, member, set, {{ join "," $kept | quote }}, --wait-timeout=1m]
          env:
            {{- include "decree.clientEnv" (list . (print (include "decree.name" .) "-0." (include "decree.domain" .))) | nindent 12 }}
          {{- if .Values.tls.enabled }}
          volumeMounts:
            {{- include "decree.tlsMounts" (list . "root") | indent 12 }}
      volumes:
        {{- include "decree.tlsVolumes" (list . "root") | indent 8 }}
          {{- end }}
{{- end }}
