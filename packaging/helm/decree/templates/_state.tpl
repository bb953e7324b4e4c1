{{/* SPDX-License-Identifier: MIT */}}

{{/*
What an installation or upgrade finds in the cluster, and what follows from it, as JSON. store.yaml explains the variables.

  sees            helm can look at the cluster. Under `helm template` it cannot
  running, ready  the pods that the StatefulSet wants, and those that are ready
  members         the value `replicas` of those pods, which `kubectl scale` does not change
  shrinks         members must leave before their pods go
  task            found, restore or recover, if this revision has a job that begins a store
  mayFound        an installation may ask for an empty store by itself
  act             the variable that has the first word of that job's command
  revision        the number under which Helm records this revision
  records         the name of the record that ends the job's request, and that of the job's own record if the chart can see it
  wasAsked        this value of newStoreRevision is left over from the release's present values
  repair          the key under which NAME-spent notes this value of restoreFile or recoverPod
  repeatsRepair   an earlier revision had that value too, and this one does not simply try the last one's job again
  repeatsAsking   this installation has newStoreRevision=1, as an earlier one had
  once            the job does nothing if its volume has a file that begins like this
  hasBackups      the claim of the backups exists, or will exist
  earlier         the variables of all earlier requests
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
{{- $request := dig "data" dict (lookup "v1" "ConfigMap" $space (print $name "-request")) }}
{{- $secret := dig "data" dict (lookup "v1" "Secret" $space (print $name "-spent")) }}
{{- $rollback := dig "data" dict (lookup "v1" "ConfigMap" $space (print $name "-rollback")) }}
{{- $spent := merge dict $secret (ternary $rollback dict (empty (lookup "v1" "ConfigMap" $space (print $name "-unhooked")))) }}
{{- $running := dig "spec" "replicas" 0 $set | int }}
{{- $ready := dig "status" "readyReplicas" 0 $set | int }}
{{- $members := dig "spec" dict $set | toJson | regexFind "--replicas=[0-9]+" | trimPrefix "--replicas=" | int }}
{{- $repairs := not (empty (or .Values.restoreFile .Values.recoverPod)) }}

{{- /* After `helm uninstall --keep-history`, an installation continues the numbers, although .Release.Revision is 1. */}}
{{- $record := print "sh.helm.release.v1." .Release.Name ".v" }}
{{- $last := 0 }}
{{- range $kind := list "Secret" "ConfigMap" }}
{{- if $.Release.IsInstall }}
{{- range (lookup "v1" $kind $space "").items }}
{{- if hasPrefix $record .metadata.name }}
{{- $last = max $last (trimPrefix $record .metadata.name | atoi) }}
{{- end }}
{{- end }}
{{- else if lookup "v1" $kind $space (print $record (sub $.Release.Revision 1)) }}
{{- $last = sub $.Release.Revision 1 }}
{{- end }}
{{- end }}
{{- $revision := max (add1 $last) .Release.Revision }}
{{- $records := list (print $record (add1 $revision)) (ternary (print $record $revision) "" (gt $last 0)) | compact }}
{{- $followsRequest := eq (add1 $request.revision) $revision }}

{{- /* The claim of the backups shows that a store has existed, unless the user has made it before the first installation. */}}
{{- $backups := lookup "v1" "PersistentVolumeClaim" $space (include "decree.backupClaim" .) }}
{{- /* An upgrade of a parent chart may bring this one in. */}}
{{- $arrives := or .Release.IsInstall (not (or $set $request)) }}
{{- $mayFound := ternary $sees (not .Values.manualFounding) (kindIs "invalid" .Values.manualFounding) }}
{{- $isNew := and $mayFound $arrives (not (and $backups (not .Values.backup.claim))) }}
{{- $isAsked := eq (int .Values.newStoreRevision) .Release.Revision }}
{{- /* After a failed upgrade, the present values are those of some earlier revision. */}}
{{- $asked := int .Values.newStoreRevision }}
{{- $hasFailed := ne (include "decree.recordStatus" (list . (print $record $last))) "deployed" }}
{{- $wasAsked := or (eq $asked (int $request.asked)) (and $hasFailed (hasKey $secret (print "ASKED_" $asked))) }}
{{- /* An upgrade may fix what has kept the first pods from starting. It replaces the job that still waits for them. */}}
{{- $waits := false }}
{{- $isWanted := ternary (gt (int .Values.newStoreRevision) 0) $mayFound (hasPrefix "ACT_" ($request.once | default "")) }}
{{- if and $request.founder $isWanted $followsRequest (not (hasKey $spent (get $request "act"))) (eq $ready 0) }}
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
{{- /* The output of `helm template` has no revisions, so store.yaml gives it a simpler job. */}}
{{- $founds := and $sees (not $repairs) (not (empty (or $isNew $isAsked $waits))) }}

{{- /* Each request has a variable of its own. */}}
{{- $task := ternary (ternary "recover" "restore" (empty .Values.restoreFile)) (ternary "found" "" $founds) $repairs }}
{{- $act := ternary (print "ACT_" (randNumeric 12)) "ACT" $sees }}

{{- /* An installation does not know a claim that the user has made, so any backup in it counts as a trace. */}}
{{- $once := print $act "-" }}
{{- if and $founds (not $isAsked) }}
{{- $once = ternary $request.once (print $name "-backup-") (not (empty $waits)) }}
{{- end }}

{{- $repair := print "REPAIR_" (print .Values.recoverPod "/" (base (.Values.restoreFile | default "")) | sha256sum | trunc 12) }}
{{- $retries := and (eq $repair (get $request "repair")) (eq $running 0) }}

{{- dict "sees" $sees "set" $set "running" $running "ready" $ready "members" $members "repairs" $repairs
  "shrinks" (and (not $repairs) (gt $running 0) (gt $members (int .Values.replicas)))
  "mayFound" $mayFound "task" $task "act" (ternary $act "" (ne $task "")) "once" $once
  "revision" (toString $revision) "records" $records "wasAsked" $wasAsked
  "repeatsAsking" (and $founds $isAsked .Release.IsInstall (hasKey $secret "ASKED_1"))
  "repair" (ternary $repair "" $repairs) "repeatsRepair" (and $repairs (hasKey $secret $repair) (not $retries))
  "hasBackups" (not (empty (or .Values.backup.enabled $backups)))
  "earlier" (without (regexFindAll "ACT_[0-9]{12}" (keys $secret | toJson) -1 | default list | uniq) $act) | toJson }}
{{- end }}

{{/* The status in one of Helm's records, or "" without that record. Takes the context and the record's name. */}}
{{- define "decree.recordStatus" -}}
{{- $space := (first .).Release.Namespace }}
{{- dig "metadata" "labels" "status" "" (or (lookup "v1" "Secret" $space (last .)) (lookup "v1" "ConfigMap" $space (last .))) }}
{{- end }}

{{/* The variables of a job; see store.yaml. A later source overrides an earlier one. */}}
{{- define "decree.requestEnv" -}}
{{- $name := include "decree.name" . -}}
envFrom:
  - configMapRef: {name: {{ $name }}-request}
  {{- if (include "decree.state" . | fromJson).sees }}
  - configMapRef: {name: {{ $name }}-rollback, optional: true}
  - configMapRef: {name: {{ $name }}-unhooked, optional: true}
  - secretRef: {name: {{ $name }}-spent, optional: true}
  {{- else }}
  - secretRef: {name: {{ $name }}-spent, optional: true}
  - configMapRef: {name: {{ $name }}-rollback, optional: true}
  - secretRef: {name: {{ $name }}-sizes, optional: true}
  {{- end }}
{{- end }}

{{/* With these two, a job acts only while its revision is the latest; see store.yaml. Both take the list `records`. */}}
{{- define "decree.recordEnv" -}}
- {name: DECREE_UNLESS, value: /etc/decree/helm/later-revision}
{{- if rest . }}
- {name: DECREE_ONLY_IF, value: /etc/decree/helm/own-revision}
{{- end }}
{{- end }}

{{- define "decree.recordVolume" -}}
- name: helm
  projected:
    sources:
      {{- range $index, $record := . }}
      {{- range list "secret" "configMap" }}
      - {{ . }}:
          name: {{ $record }}
          optional: true
          items: [{key: release, path: {{ ternary "later" "own" (eq $index 0) }}-revision-{{ lower . }}}]
      {{- end }}
      {{- end }}
{{- end }}

{{/* The pod of a job that requests an empty store. Takes the context, and the beginning of the files that stop the job, or "". */}}
{{- define "decree.founder" -}}
{{- $once := last . }}
{{- with first . }}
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
        - {{ ternary (print "$(" $state.act ")") "serve" $state.sees }}
        - --request-founding
        {{- if $state.hasBackups }}
        - --keep-backups=/backups/{{ include "decree.name" . }}-backup-
        {{- if $once }}
        - --once=/backups/{{ $once }}
        {{- end }}
        {{- end }}
        {{- include "decree.peerFlags" . | nindent 8 }}
      {{- if $state.sees }}
      {{- include "decree.requestEnv" . | nindent 6 }}
      env:
        {{- include "decree.recordEnv" $state.records | nindent 8 }}
      {{- else }}
      envFrom:
        - secretRef: {name: {{ include "decree.name" . }}-sizes, optional: true}
      {{- end }}
      volumeMounts:
        {{- if $state.sees }}
        - {name: helm, mountPath: /etc/decree/helm, readOnly: true}
        {{- end }}
        {{- if $state.hasBackups }}
        - {name: backups, mountPath: /backups}
        {{- end }}
        {{- include "decree.tlsMounts" (list . "peer") | indent 8 }}
  volumes:
    {{- if $state.sees }}
    {{- include "decree.recordVolume" $state.records | nindent 4 }}
    {{- end }}
    {{- if $state.hasBackups }}
    - name: backups
      persistentVolumeClaim: {claimName: {{ include "decree.backupClaim" . | quote }}}
    {{- end }}
    {{- include "decree.tlsVolumes" (list . "peer") | indent 4 }}
{{- end }}
{{- end }}
