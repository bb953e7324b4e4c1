# SPDX-License-Identifier: MIT
{{- $service := .Values.service | default dict }}
{{- $metadata := include "decree.metadata" (list . "member" (include "decree.name" .)) | fromYaml }}
apiVersion: v1
kind: Service
metadata:
  {{- merge $metadata (pick $service "labels" "annotations") | toYaml | nindent 2 }}
spec:
  {{- range $key := list "type" "clusterIP" "loadBalancerClass" "loadBalancerSourceRanges" "externalTrafficPolicy" }}
  {{- with get $service $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "decree.labels" (list . "member") | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client{{ with $service.nodePort }}, nodePort: {{ int . }}{{ end }}}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "decree.metadata" (list . "member" (print (include "decree.name" .) "-peers")) | nindent 2 }}
spec:
  clusterIP: None
  # Members must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "decree.labels" (list . "member") | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
