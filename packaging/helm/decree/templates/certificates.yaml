{{- /* SPDX-License-Identifier: MIT */}}
{{- /* Clients and members have a CA each, so that no client's certificate opens the peer port. */}}
{{- if .Values.tls.certManager }}
{{- $name := include "decree.name" . }}
{{- $pods := print "*." (include "decree.domain" .) }}
{{- $service := print $name "." .Release.Namespace }}
{{- $hosts := list $pods $name $service (print $service ".svc") (include "decree.service" .) "localhost" }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "decree.metadata" (list . "tls" (print $name "-self-signed")) | nindent 2 }}
spec:
  selfSigned: {}
{{- range list (print $name "-ca") (print $name "-peer-ca") }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "decree.metadata" (list $ "tls" .) | nindent 2 }}
spec:
  isCA: true
  commonName: {{ . }}
  secretName: {{ . }}
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "decree.metadata" (list $ "tls" .) | nindent 2 }}
spec:
  ca: {secretName: {{ . }}}
{{- end }}
{{- range $role := list "server" "peer" "root" }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "decree.metadata" (list $ "tls" (print $name "-" $role)) | nindent 2 }}
spec:
  secretName: {{ include "decree.secret" (list $ $role) | quote }}
  duration: 8760h
  renewBefore: 2160h
  privateKey: {algorithm: ECDSA, size: 256}
  {{- if eq $role "server" }}
  commonName: {{ $name }}-server
  dnsNames: {{ toJson $hosts }}
  usages: [digital signature, server auth]
  issuerRef: {name: {{ $name }}-ca}
  {{- else if eq $role "peer" }}
  commonName: {{ $name }}-peer
  dnsNames: [{{ $pods | quote }}]
  usages: [digital signature, server auth, client auth]
  issuerRef: {name: {{ $name }}-peer-ca}
  {{- else }}
  commonName: root
  usages: [digital signature, client auth]
  issuerRef: {name: {{ $name }}-ca}
  {{- end }}
{{- end }}
{{- end }}
