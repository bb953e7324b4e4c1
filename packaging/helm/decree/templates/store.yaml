{{- /* SPDX-License-Identifier: MIT */}}
{{- /*
A store begins only by a job, which founds, restores or recovers it. decree then lets it start only when all other replicas are
empty. So the volumes never have two stores that serve.

A rollback repeats the objects of an earlier revision, with their jobs. So what must not go back is in two ConfigMaps that are
hooks, which neither a rollback nor an uninstallation restores or deletes:

  NAME-store   how many replicas must be empty, and the series of the backups
  NAME-permit  the first word of each job's command. Without a permit it is --version, so the job succeeds and does nothing

An installation or upgrade permits its own job, and a rollback withdraws all permits.
*/}}
{{- $name := include "decree.name" . }}
{{- $state := include "decree.state" . | fromJson }}
{{- /* Only an API server lists kinds. The output of `helm template` is applied as it is, and needs no hooks. */}}
{{- $hasHooks := .Capabilities.APIVersions.Has "apps/v1/StatefulSet" }}
{{- $none := dict "found" "--version" "restore" "--version" "recover" "--version" }}
{{- $permit := deepCopy $none }}
{{- if .Values.restoreFile }}
{{- $_ := set $permit "restore" "snapshot" }}
{{- else if .Values.recoverPod }}
{{- $_ := set $permit "recover" "recover" }}
{{- else if $state.founder }}
{{- $permit = merge (dict "found" "serve" "founder" $state.founder) $permit }}
{{- end }}
{{- $maps := list
  (list "store" "pre-install,pre-upgrade" (dict "replicas" (toString (int .Values.replicas)) "series" $state.series))
  (list "permit" "pre-install,pre-upgrade" $permit) }}
{{- if $hasHooks }}
{{- $maps = append $maps (list "permit" "pre-rollback" $none) }}
{{- end }}
{{- range $maps }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "decree.metadata" (list $ "store" (print $name "-" (first .))) | nindent 2 }}
  {{- if $hasHooks }}
  annotations:
    helm.sh/hook: {{ index . 1 }}
    # If the job that removes members fails, this hook does not run.
    helm.sh/hook-weight: "1"
  {{- end }}
data: {{ toJson (last .) }}
{{- end }}
{{- with $state.founder }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list $ "found" .) | nindent 2 }}
spec:
  template:
    metadata:
      {{- include "decree.podMetadata" (list $ "found") | nindent 6 }}
    spec:
      {{- include "decree.pod" $ | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: found
          {{- include "decree.container" $ | nindent 10 }}
          {{- include "decree.smallResources" $ | nindent 10 }}
          command:
            - decree
            - $(ACT)
            - --request-founding
            {{- include "decree.peerFlags" $ | nindent 12 }}
          env:
            {{- include "decree.permit" (list $ "found") | nindent 12 }}
          {{- if $.Values.tls.enabled }}
          volumeMounts:
            {{- include "decree.tlsMounts" (list $ "peer") | indent 12 }}
      volumes:
        {{- include "decree.tlsVolumes" (list $ "peer") | indent 8 }}
          {{- end }}
{{- end }}
