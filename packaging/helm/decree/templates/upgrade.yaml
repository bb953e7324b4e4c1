{{- /* SPDX-License-Identifier: MIT */}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | default dict }}
{{- $running := dig "spec" "replicas" 0 $set | int }}
{{- $ready := dig "status" "readyReplicas" 0 $set | int }}
{{- $members := dig "spec" dict $set | toJson | regexFind "--replicas=[0-9]+" | trimPrefix "--replicas=" | int }}
{{- $repairs := or .Values.restoreFile .Values.recoverPod }}
{{- if not (or $repairs (eq (int .Values.forceRevision) .Release.Revision)) }}
{{- $force := print ", or accept that with --set forceRevision=" .Release.Revision }}
{{- /* Kubernetes restarts the highest pod although a lower one is down. If none is ready, no quorum can be lost. */}}
{{- if and (gt $ready 0) (lt $ready (min $running $members)) }}
{{- fail (print "only " $ready " of " (min $running $members) " members are ready, so a restart may stop the cluster. Mend them first" $force) }}
{{- end }}
{{- if and (eq $running 0) (lt (int .Values.replicas) $members) }}
{{- fail (print "no member runs, so fewer replicas may found an empty cluster. Start all " $members " first" $force) }}
{{- end }}
{{- end }}
{{- /* Before an upgrade deletes pods, their members leave the cluster. If that fails, the upgrade changes nothing. */}}
{{- if and (gt $running (int .Values.replicas)) (not $repairs) }}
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
