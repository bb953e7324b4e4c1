{{- /* SPDX-License-Identifier: MIT */}}
{{- /* Prepares one volume while no member runs. The other replicas then join its cluster. */}}
{{- if and .Values.restoreFile .Values.recoverPod }}
{{- fail "set restoreFile or recoverPod, not both" }}
{{- end }}
{{- $pods := list }}
{{- range until (int .Values.replicas) }}
{{- $pods = append $pods (print $.Release.Name "-" .) }}
{{- end }}
{{- if and .Values.recoverPod (not (has .Values.recoverPod $pods)) }}
{{- fail (print "recoverPod must be one of " (join ", " $pods) ". Keep the number of replicas until the cluster is back") }}
{{- end }}
{{- if or .Values.restoreFile .Values.recoverPod }}
{{- $task := ternary "recover" "restore" (empty .Values.restoreFile) }}
{{- $claim := print "data-" (.Values.recoverPod | default (print .Release.Name "-0")) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . $task (print .Release.Name "-" $task)) | nindent 2 }}
spec:
  # A member that is still stopping holds the lock of its folder.
  backoffLimit: 4
  template:
    metadata:
      labels:
        {{- include "decree.labels" (list . $task) | nindent 8 }}
    spec:
      {{- include "decree.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ $task }}
          {{- include "decree.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          {{- if .Values.restoreFile }}
          command: [decree, snapshot, restore, {{ print "/backups/" .Values.restoreFile | quote }}, --data=/var/lib/decree/data,
                    --bump-revision=1000000000, --mark-compacted]
          {{- else }}
          command: [decree, recover, --data=/var/lib/decree/data]
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/decree}
            {{- if .Values.restoreFile }}
            - {name: backups, mountPath: /backups, readOnly: true}
            {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: {{ $claim }}}
        {{- if .Values.restoreFile }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ include "decree.backupClaim" . | quote }}}
---
# The StatefulSet takes this claim for its first pod.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "decree.metadata" (list . "member" $claim) | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  {{- include "decree.claim" .Values.storage | nindent 2 }}
        {{- end }}
{{- end }}
