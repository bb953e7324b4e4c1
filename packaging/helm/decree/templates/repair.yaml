{{- /* SPDX-License-Identifier: MIT */}}
{{- /* Prepares one volume while no member runs. The other replicas then join its cluster. */}}
{{- $state := include "decree.state" . | fromJson }}
{{- if $state.repairs }}
{{- $task := $state.task }}
{{- $claim := print "data-" (.Values.recoverPod | default (print (include "decree.name" .) "-0")) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . $task (print (include "decree.name" .) "-" $task)) | nindent 2 }}
spec:
  # A member that is still stopping holds the lock of its folder.
  backoffLimit: 4
  template:
    metadata:
      {{- include "decree.podMetadata" (list . $task) | nindent 6 }}
    spec:
      {{- include "decree.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ $task }}
          {{- include "decree.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          {{- if .Values.restoreFile }}
          command: [decree, $({{ $state.act }}), restore, {{ .Values.restoreFile | trimPrefix "/backups/" | print "/backups/" | quote }},
                    --data=/var/lib/decree/data]
          {{- else }}
          command: [decree, $({{ $state.act }}), --data=/var/lib/decree/data]
          {{- end }}
          {{- include "decree.requestEnv" . | nindent 10 }}
          env:
            - {name: DECREE_WAIT_FOR_REPLICAS, value: {{ int .Values.replicas | quote }}}
            {{- if $state.sees }}
            - {name: DECREE_ONCE, value: {{ ternary "/backups" "/var/lib/decree" (eq $task "restore") }}/{{ $state.once }}}
            {{- include "decree.recordEnv" $state.records | nindent 12 }}
            {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/decree}
            {{- if $state.sees }}
            - {name: helm, mountPath: /etc/decree/helm, readOnly: true}
            {{- end }}
            {{- if .Values.restoreFile }}
            - {name: backups, mountPath: /backups}
            {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: {{ $claim }}}
        {{- if $state.sees }}
        {{- include "decree.recordVolume" $state.records | nindent 8 }}
        {{- end }}
        {{- if .Values.restoreFile }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ include "decree.backupClaim" . | quote }}}
        {{- end }}
{{- if and .Values.restoreFile (not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim)) }}
---
# The StatefulSet takes this claim for its first pod.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "decree.metadata" (list . "member" $claim) | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: "Prune=false,Delete=false"}
spec:
  {{- include "decree.claim" .Values.storage | nindent 2 }}
{{- end }}
{{- end }}
