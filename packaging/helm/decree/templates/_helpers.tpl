{{/* SPDX-License-Identifier: MIT */}}

{{/* `helm upgrade --reuse-values` keeps the defaults of the earlier chart, so every value that 0.3.0 lacks may be missing. */}}

{{- define "decree.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* The domain of the pods' names. */}}
{{- define "decree.domain" -}}
{{ include "decree.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "decree.service" -}}
{{ include "decree.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "decree.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{- define "decree.backupClaim" -}}
{{ .Values.backup.claim | default (print (include "decree.name" .) "-backups") }}
{{- end }}

{{/* Takes the context, and server, peer or root. */}}
{{- define "decree.secret" -}}
{{ get (first .).Values.tls (print (last .) "Secret") | default (print (include "decree.name" (first .)) "-" (last .)) }}
{{- end }}

{{/* Takes the context and a component. */}}
{{- define "decree.labels" -}}
app.kubernetes.io/name: decree
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes the context, a component and a name. */}}
{{- define "decree.metadata" -}}
name: {{ last . | quote }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "decree.labels" (initial .) | nindent 2 }}
{{- end }}

{{/* The metadata of a pod. Takes the context and a component. The chart's own labels win, because selectors need them. */}}
{{- define "decree.podMetadata" -}}
{{- $values := (first .).Values }}
{{- $isMember := eq (last .) "member" -}}
labels: {{ merge (include "decree.labels" . | fromYaml) (ternary $values.podLabels $values.jobLabels $isMember | default dict) | toJson }}
annotations: {{ ternary $values.podAnnotations $values.jobAnnotations $isMember | default dict | toJson }}
{{- end }}

{{/* Takes size and className. */}}
{{- define "decree.claim" -}}
accessModes: [ReadWriteOnce]
resources:
  requests: {storage: {{ .size }}}
{{- with .className }}
storageClassName: {{ . | quote }}
{{- end }}
{{- end }}

{{/* What all pods share. */}}
{{- define "decree.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
priorityClassName: {{ .Values.priorityClassName | quote }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- end }}

{{/* What all containers share. */}}
{{- define "decree.container" -}}
{{- $image := .Values.image -}}
image: "{{ $image.repository }}{{ with $image.digest }}@{{ . }}{{ else }}:{{ $image.tag | default .Chart.AppVersion }}{{ end }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "decree.smallResources" -}}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 256Mi}
{{- end }}

{{/* A job cannot change, so the name of one that may stay through an upgrade ends with this sum. */}}
{{- define "decree.sum" -}}
{{ list .Values .Chart.Version .Chart.AppVersion | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/* The flags with which a program finds the replicas, and talks to them. */}}
{{- define "decree.peerFlags" -}}
{{- $name := include "decree.name" . -}}
- --auto-join={{ $name }}-{n}={{ include "decree.scheme" . }}://{{ $name }}-{n}.{{ include "decree.domain" . }}:2380
- --replicas={{ .Values.replicas }}
{{- if .Values.tls.enabled }}
- --peer-cert-file=/etc/decree/peer/tls.crt
- --peer-key-file=/etc/decree/peer/tls.key
- --peer-trusted-ca-file=/etc/decree/peer/ca.crt
- --peer-client-cert-auth
{{- end }}
{{- end }}

{{/* The variables with which decree's commands act as root. Takes the context, and the host to call. */}}
{{- define "decree.clientEnv" -}}
{{- $top := first . -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- {name: DECREE_ENDPOINTS, value: "{{ include "decree.scheme" $top }}://{{ last . }}:2379"}
{{- if $top.Values.tls.enabled }}
- {name: DECREE_CACERT, value: /etc/decree/root/ca.crt}
- {name: DECREE_CERT, value: /etc/decree/root/tls.crt}
- {name: DECREE_KEY, value: /etc/decree/root/tls.key}
{{- end }}
{{- with $top.Values.rootPasswordSecret }}
- {name: DECREE_USER, value: root}
- name: DECREE_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ . | quote }}, key: password}}
{{- end }}
{{- end }}

{{/* These two take the context, and then any of server, peer and root. */}}
{{- define "decree.tlsMounts" -}}
{{- range ternary (rest .) list (first .).Values.tls.enabled }}
- {name: {{ . }}, mountPath: /etc/decree/{{ . }}, readOnly: true}
{{- end }}
{{- end }}

{{- define "decree.tlsVolumes" -}}
{{- $top := first . -}}
{{- range ternary (rest .) list $top.Values.tls.enabled }}
- name: {{ . }}
  secret: {secretName: {{ include "decree.secret" (list $top .) | quote }}, defaultMode: 288}
{{- end }}
{{- end }}
