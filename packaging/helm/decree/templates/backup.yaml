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
      # A pod that never starts would hold up all later backups.
      activeDeadlineSeconds: 7200
      template:
        metadata:
          labels:
            {{- include "decree.labels" (list . "backup") | nindent 12 }}
        spec:
          {{- include "decree.pod" . | nindent 10 }}
          restartPolicy: OnFailure
          containers:
            - name: save
              {{- include "decree.container" . | nindent 14 }}
              {{- include "decree.smallResources" . | nindent 14 }}
              command: [decree, snapshot, save, /backups/$(POD_NAME).db,
                        "--rotate={{ .Release.Name }}-backup-[0-9]*.db", --keep={{ int .Values.backup.keep }}]
              env:
                {{- include "decree.clientEnv" (list . (include "decree.service" .)) | nindent 16 }}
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
  annotations: {helm.sh/resource-policy: keep}
spec:
  {{- include "decree.claim" .Values.backup | nindent 2 }}
---
# Many classes bind a claim only for a pod, and `helm --wait` waits for that. A job cannot change, so its name does.
{{- $sum := list .Values .Chart.Version .Chart.AppVersion | toJson | sha256sum | trunc 8 }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . "bind" (print .Release.Name "-bind-" $sum)) | nindent 2 }}
spec:
  template:
    metadata:
      labels:
        {{- include "decree.labels" (list . "bind") | nindent 8 }}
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
