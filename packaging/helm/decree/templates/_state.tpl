{{/* SPDX-License-Identifier: MIT */}}

{{/*
What an installation or upgrade finds in the cluster, and what follows from it, as JSON. Under `helm template` it finds nothing.

  running, ready  the pods that the StatefulSet wants, and those that are ready
  members         the value `replicas` of those pods, which `kubectl scale` does not change
  awaited         that value at the last installation or upgrade, which a rollback does not change
  shrinks         members must leave before their pods go
  founder         the name of the job that may found an empty store; empty if there is none
  series          the beginning of the names of backups
*/}}
{{- define "decree.state" -}}
{{- $name := include "decree.name" . }}
{{- $space := .Release.Namespace }}
{{- $set := lookup "apps/v1" "StatefulSet" $space $name | default dict }}
{{- $store := (lookup "v1" "ConfigMap" $space (print $name "-store")).data | default dict }}
{{- $permit := (lookup "v1" "ConfigMap" $space (print $name "-permit")).data | default dict }}
{{- $running := dig "spec" "replicas" 0 $set | int }}
{{- $ready := dig "status" "readyReplicas" 0 $set | int }}
{{- $members := dig "spec" dict $set | toJson | regexFind "--replicas=[0-9]+" | trimPrefix "--replicas=" | int }}
{{- $repairs := not (empty (or .Values.restoreFile .Values.recoverPod)) }}

{{- /* The claim of the backups shows that a store has existed, unless the user has made it before the first installation. */}}
{{- $hasBackups := lookup "v1" "PersistentVolumeClaim" $space (include "decree.backupClaim" .) }}
{{- /* An upgrade of a parent chart may bring this one in. */}}
{{- $arrives := or .Release.IsInstall (not (or $set $store)) }}
{{- $isNew := and $arrives (not (and $hasBackups (or $store (not .Values.backup.claim)))) }}
{{- $isAsked := eq (int .Values.newStoreRevision) .Release.Revision }}
{{- /* An upgrade may mend what has kept the first pods from starting. It replaces the job that still waits for them. */}}
{{- $waits := false }}
{{- if and $permit.founder (eq $ready 0) }}
{{- $job := lookup "batch/v1" "Job" $space $permit.founder }}
{{- $waits = and $job (not (dig "status" "conditions" list $job)) }}
{{- /* A sidecar keeps a job from ending, although its request is over. */}}
{{- range (lookup "v1" "Pod" $space "").items }}
{{- if eq (dig "metadata" "labels" "job-name" "" .) $permit.founder }}
{{- range dig "status" "containerStatuses" list . }}
{{- $waits = and $waits (not (and (eq .name "found") (eq (dig "state" "terminated" "exitCode" 1 . | int) 0))) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- $founds := and (not $repairs) (or $isNew $isAsked $waits) }}

{{- /* An empty store begins a series of its own, so that it never rotates the backups of another store. */}}
{{- $series := $store.series | default "" }}
{{- if and $founds (or $store $hasBackups) }}
{{- $series = print (dateInZone "20060102-150405" now "UTC") "-" }}
{{- end }}

{{- dict "set" $set "running" $running "ready" $ready "members" $members "awaited" (int $store.replicas) "repairs" $repairs
  "shrinks" (and (not $repairs) (gt $running 0) (gt $members (int .Values.replicas)))
  "founder" (ternary (print $name "-found-" .Release.Revision "-" (include "decree.sum" . | trunc 5)) "" (not (empty $founds)))
  "series" $series | toJson }}
{{- end }}

{{/* The variable ACT of a job that may run only once; see store.yaml. Takes the context, and found, restore or recover. */}}
{{- define "decree.permit" -}}
- name: ACT
  valueFrom: {configMapKeyRef: {name: {{ include "decree.name" (first .) }}-permit, key: {{ last . }}}}
{{- end }}
