# SPDX-License-Identifier: MIT
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "decree.metadata" (list . "member" (include "decree.name" .)) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "decree.labels" (list . "member") | nindent 6 }}
{{- if .Values.networkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "decree.metadata" (list . "member" (include "decree.name" .)) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "decree.labels" (list . "member") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Metrics and probes show no keys.
    - ports: [{port: 2381}]
    - ports: [{port: 2379}]
      {{- /* A Service of another type is meant for clients outside, whose addresses only clientsFrom can tell. */}}
      {{- if or .Values.clientsFrom (eq ((.Values.service).type | default "ClusterIP") "ClusterIP") }}
      from:
        - podSelector: {}
        {{- range .Values.clientsFrom }}
        - {{ toJson . }}
        {{- end }}
      {{- end }}
    - ports: [{port: 2380}]
      from:
        - podSelector:
            matchLabels:
              {{- include "decree.labels" (list . "member") | nindent 14 }}
        - podSelector:
            matchLabels:
              {{- include "decree.labels" (list . "found") | nindent 14 }}
{{- end }}
