{{- /* SPDX-License-Identifier: MIT */}}
{{- if .Values.backup.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "decree.metadata" (list . "backup" (print .Release.Name "-backup")) | nindent 2 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  suspend: {{ not (empty (or .Values.restoreFile .Values.recoverPod)) }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels:
            {{- include "decree.labels" (list . "backup") | nindent 12 }}
        spec:
          {{- include "decree.pod" . | nindent 10 }}
          restartPolicy: OnFailure
          # The second container runs only if the first has succeeded, so the last snapshot is never deleted.
          initContainers:
            - name: save
              {{- include "decree.container" . | nindent 14 }}
              {{- include "decree.smallResources" . | nindent 14 }}
              command: [decree, snapshot, save, /backups/$(POD_NAME).db]
              env:
                {{- include "decree.clientEnv" (list . (include "decree.service" .)) | nindent 16 }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- include "decree.tlsMounts" (list . "root") | indent 16 }}
          containers:
            - name: prune
              {{- include "decree.container" . | nindent 14 }}
              {{- include "decree.smallResources" . | nindent 14 }}
              command: [find, /backups, -maxdepth, "1", -type, f, -name, "{{ .Release.Name }}-backup-*.db*",
                        -mmin, "+{{ mul .Values.backup.keepHours 60 }}", -delete, -printf, 'deleted %f\n']
              volumeMounts:
                - {name: backups, mountPath: /backups}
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
  annotations: {helm.sh/resource-policy: keep}
spec:
  {{- include "decree.claim" .Values.backup | nindent 2 }}
{{- end }}
{{- end }}
