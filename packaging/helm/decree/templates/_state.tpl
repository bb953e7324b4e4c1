{{/* SPDX-License-Identifier: MIT */}}

{{/*
What an installation or upgrade finds in the cluster, and what follows from it, as JSON. store.yaml explains the variables.

  sees            helm can look at the cluster. Under `helm template` it cannot, and each revision is the first
  running, ready  the pods that the StatefulSet wants, and those that are ready
  members         the value `replicas` of those pods, which `kubectl scale` does not change
  awaited         that value at the last installation or upgrade, which a rollback does not change
  awaitedKey      the key of NAME-store from which the pods read that number
  shrinks         members must leave before their pods go
  task            found, restore or recover, if this revision has a job that begins a store
  act             the variable that has the first word of that job's command
  isSpent         that job exists already, and a rollback has switched it off
  series          the beginning of the names of backups
  seriesKey       the variable that has it
  traces          the founding job requests nothing if the claim of the backups has files of this series
  keys            the keys that the ConfigMaps have now
*/}}
{{- define "decree.state" -}}
{{- /* All templates must get the same answer, so it is kept in their common context. */}}
{{- if not .decreeState }}
{{- $_ := set . "decreeState" (include "decree.findState" .) }}
{{- end }}
{{- .decreeState }}
{{- end }}

{{- define "decree.findState" -}}
{{- $name := include "decree.name" . }}
{{- $space := .Release.Namespace }}
{{- $sees := not (empty (lookup "v1" "PersistentVolumeClaim" $space "")) }}
{{- $set := lookup "apps/v1" "StatefulSet" $space $name | default dict }}
{{- $maps := dict }}
{{- $versions := dict }}
{{- range list "request" "store" "rollback" }}
{{- $map := lookup "v1" "ConfigMap" $space (print $name "-" .) }}
{{- $_ := set $maps . (dig "data" dict $map) }}
{{- $_ := set $versions . (dig "metadata" "resourceVersion" "" $map) }}
{{- end }}
{{- $request := $maps.request }}
{{- $store := $maps.store }}
{{- $spent := merge dict $store $maps.rollback }}
{{- $running := dig "spec" "replicas" 0 $set | int }}
{{- $ready := dig "status" "readyReplicas" 0 $set | int }}
{{- $members := dig "spec" dict $set | toJson | regexFind "--replicas=[0-9]+" | trimPrefix "--replicas=" | int }}
{{- $repairs := not (empty (or .Values.restoreFile .Values.recoverPod)) }}

{{- /* The claim of the backups shows that a store has existed, unless the user has made it before the first installation. */}}
{{- $backups := lookup "v1" "PersistentVolumeClaim" $space (include "decree.backupClaim" .) }}
{{- /* An upgrade of a parent chart may bring this one in. */}}
{{- $arrives := or .Release.IsInstall (not (or $set $store $request)) }}
{{- $isNew := and $arrives (not (and $backups (or $store (not .Values.backup.claim)))) }}
{{- $asked := int .Values.newStoreRevision }}
{{- $isAsked := ternary (eq $asked .Release.Revision) (gt $asked 0) $sees }}
{{- /* An upgrade may mend what has kept the first pods from starting. It replaces the job that still waits for them. */}}
{{- $waits := false }}
{{- if and $request.founder (not (hasKey $spent (get $request "act"))) (eq $ready 0) }}
{{- $job := lookup "batch/v1" "Job" $space $request.founder }}
{{- $waits = and $job (not (dig "status" "conditions" list $job)) }}
{{- /* A sidecar keeps a job from ending, although its request is over. */}}
{{- range (lookup "v1" "Pod" $space "").items }}
{{- if eq (dig "metadata" "labels" "job-name" "" .) $request.founder }}
{{- range dig "status" "containerStatuses" list . }}
{{- $waits = and $waits (not (and (eq .name "found") (eq (dig "state" "terminated" "exitCode" 1 . | int) 0))) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- $founds := and (not $repairs) (ge $asked 0) (not (empty (or $isNew $isAsked $waits))) }}

{{- /* Each request has a variable of its own. The job of a repair cannot change, so it keeps its variable while it exists. */}}
{{- $task := ternary (ternary "recover" "restore" (empty .Values.restoreFile)) (ternary "found" "" $founds) $repairs }}
{{- $act := print "ACT_" (list $task $sees .Release.Revision $asked $versions | toJson | sha256sum | trunc 10) }}
{{- if $repairs }}
{{- $act = lookup "batch/v1" "Job" $space (print $name "-" $task) | toJson | regexFind "ACT_[0-9a-f]{10}" | default $act }}
{{- end }}

{{- /* An empty store begins a series of its own, so that it never rotates the backups of another store. The latest one counts. */}}
{{- $noted := dig "metadata" "annotations" "decree/series" "" $backups }}
{{- $series := list (get $store "series") (get $request "series") $noted | sortAlpha | last }}
{{- $traces := ternary $request.traces $series (not (empty $waits)) }}
{{- if and $isAsked (not $sees) }}
{{- $series = printf "%03d-" $asked }}
{{- else if and $founds (or $store $backups) }}
{{- $series = print (dateInZone "20060102-150405" now "UTC") "-" }}
{{- end }}

{{- /* Without hooks NAME-store stays as it is, and its higher number must not hold up fewer replicas. */}}
{{- $awaitedKey := $request.awaitedKey | default "replicas" }}
{{- if gt (int $store.replicas) (int .Values.replicas) }}
{{- $awaitedKey = print "replicas-" $versions.store }}
{{- end }}

{{- dict "sees" $sees "set" $set "running" $running "ready" $ready "members" $members "repairs" $repairs
  "awaited" (int $store.replicas) "awaitedKey" $awaitedKey
  "shrinks" (and (not $repairs) (gt $running 0) (gt $members (int .Values.replicas)))
  "task" $task "act" (ternary $act "" (ne $task "")) "isSpent" (hasKey $spent $act)
  "series" $series "seriesKey" (print "SERIES_" (replace "-" "" $series)) "traces" (ternary $series $traces $isAsked)
  "keys" (concat (keys $spent $request) (list $store.act $request.awaitedKey) | compact) | toJson }}
{{- end }}

{{/* The variables of a job; see store.yaml. A later ConfigMap overrides an earlier one. */}}
{{- define "decree.requestEnv" -}}
{{- $name := include "decree.name" . -}}
envFrom:
  - configMapRef: {name: {{ $name }}-request}
  - configMapRef: {name: {{ $name }}-store, optional: true}
  - configMapRef: {name: {{ $name }}-rollback, optional: true}
{{- end }}

{{/* The pod of the job that requests an empty store. */}}
{{- define "decree.founder" -}}
{{- $state := include "decree.state" . | fromJson -}}
metadata:
  {{- include "decree.podMetadata" (list . "found") | nindent 2 }}
spec:
  {{- include "decree.pod" . | nindent 2 }}
  restartPolicy: OnFailure
  containers:
    - name: found
      {{- include "decree.container" . | nindent 6 }}
      {{- include "decree.smallResources" . | nindent 6 }}
      command:
        - decree
        - $({{ $state.act }})
        - --request-founding
        {{- if .Values.backup.enabled }}
        - --store-traces=/backups/{{ $state.traces }}{{ include "decree.name" . }}-backup-
        {{- end }}
        {{- include "decree.peerFlags" . | nindent 8 }}
      {{- include "decree.requestEnv" . | nindent 6 }}
  {{- if or .Values.tls.enabled .Values.backup.enabled }}
      volumeMounts:
        {{- if .Values.backup.enabled }}
        - {name: backups, mountPath: /backups}
        {{- end }}
        {{- include "decree.tlsMounts" (list . "peer") | indent 8 }}
  volumes:
    {{- if .Values.backup.enabled }}
    - name: backups
      persistentVolumeClaim: {claimName: {{ include "decree.backupClaim" . | quote }}}
    {{- end }}
    {{- include "decree.tlsVolumes" (list . "peer") | indent 4 }}
  {{- end }}
{{- end }}
