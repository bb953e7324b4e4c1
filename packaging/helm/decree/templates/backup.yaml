{{- /* SPDX-License-Identifier: MIT */}}
{{- if .Values.backup.enabled }}
{{- $name := include "decree.name" . }}
{{- $pods := list }}
{{- range until (int .Values.replicas) }}
{{- $pods = append $pods (printf "%s://%s-%d.%s:2379" (include "decree.scheme" $) $name . (include "decree.domain" $)) }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "decree.metadata" (list . "backup" (print (include "decree.name" .) "-backup")) | nindent 2 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  suspend: {{ not (empty (or .Values.restoreFile .Values.recoverPod)) }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A pod that never starts would hold up all later backups.
      activeDeadlineSeconds: 7200
      template:
        metadata:
          {{- include "decree.podMetadata" (list . "backup") | nindent 10 }}
        spec:
          {{- include "decree.pod" . | nindent 10 }}
          restartPolicy: OnFailure
          containers:
            - name: save
              {{- include "decree.container" . | nindent 14 }}
              {{- include "decree.smallResources" . | nindent 14 }}
              command: [decree, snapshot, save, /backups/$(POD_NAME).db,
                        "--rotate={{ $name }}-backup-[0-9]*.db", --keep={{ int .Values.backup.keep }}]
              env:
                {{- include "decree.clientEnv" (list . (include "decree.service" .)) | nindent 16 }}
                # The Service has no pods while there is no quorum.
                - {name: DECREE_SNAPSHOT_FALLBACK, value: {{ join "," $pods | quote }}}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- include "decree.tlsMounts" (list . "root") | indent 16 }}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ include "decree.backupClaim" . | quote }}}
            {{- include "decree.tlsVolumes" (list . "root") | indent 12 }}
{{- if not .Values.backup.claim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "decree.metadata" (list . "backup" (include "decree.backupClaim" .)) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  {{- include "decree.claim" .Values.backup | nindent 2 }}
---
# Many classes bind a claim only for a pod, and `helm --wait` waits for that.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . "bind" (print $name "-bind-" (include "decree.sum" .))) | nindent 2 }}
spec:
  template:
    metadata:
      {{- include "decree.podMetadata" (list . "bind") | nindent 6 }}
    spec:
      {{- include "decree.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: bind
          {{- include "decree.container" . | nindent 10 }}
          {{- include "decree.smallResources" . | nindent 10 }}
          command: [decree, --version]
          volumeMounts:
            - {name: backups, mountPath: /backups}
      volumes:
        - name: backups
          persistentVolumeClaim: {claimName: {{ include "decree.backupClaim" . | quote }}}
{{- end }}
{{- end }}
