{{- /* SPDX-License-Identifier: MIT */}}
{{- if and (.Values.auth).enabled (not (or .Values.restoreFile .Values.recoverPod)) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . "auth" (print (include "decree.name" .) "-auth-" (include "decree.sum" .))) | nindent 2 }}
spec:
  # The job fails until the cluster serves.
  backoffLimit: 1000
  template:
    metadata:
      {{- include "decree.podMetadata" (list . "auth") | nindent 6 }}
    spec:
      {{- include "decree.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: auth
          {{- include "decree.container" . | nindent 10 }}
          {{- include "decree.smallResources" . | nindent 10 }}
          command: [decree, auth, enable, --add-root, --timeout=1m]
          env:
            {{- include "decree.clientEnv" (list . (include "decree.service" .)) | nindent 12 }}
          {{- if .Values.tls.enabled }}
          volumeMounts:
            {{- include "decree.tlsMounts" (list . "root") | indent 12 }}
      volumes:
        {{- include "decree.tlsVolumes" (list . "root") | indent 8 }}
          {{- end }}
{{- end }}
