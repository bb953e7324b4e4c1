{{- /* SPDX-License-Identifier: MIT */}}
{{- /*
A store begins only by a job, which founds, restores or recovers it. decree then lets it start only when all other replicas are
empty. checks.yaml refuses the job if a claim has no pod that could answer. So the volumes never have two stores that serve.

A rollback brings back the job of an earlier revision, which must not act again. Helm records each revision before it changes any
object, also without hooks. So the job mounts the record of the revision after its own, and does nothing if that exists. Helm
deletes its oldest records, so the job of an upgrade also demands its own record. The job only looks at the names of these files.
It also leaves a trace on the volume that it has, in case Kubernetes starts its pod twice.

Helm can keep its records elsewhere, and an image of 0.3.0 ignores them. So the first word of the job's command is also a variable,
ACT_x. With the value --version, the job succeeds and does nothing. These objects set that variable:

  NAME-request   has the real command
  NAME-spent     notes each request, and each upgrade sets the variables of all earlier ones to --version. Kubernetes adds
                 stringData to the data of a Secret and never removes a key for it, so a rollback does not undo this
  NAME-rollback  a hook of the rollback sets the variable of its revision to --version, also if no upgrade has followed that one
  NAME-unhooked  undoes NAME-rollback for a tool that applies all hooks as plain objects. Helm itself deletes this hook at once

NAME-spent also notes each value of a restore or recovery, so that checks.yaml can refuse one that returns.

The output of `helm template` cannot tell a first installation from a later one, so it has a founding job only if
manualFounding is false. That job runs again only if it is deleted or its pod changes, and backups or its own trace stop it then.
That output cannot see claims either. So NAME-sizes collects all numbers of replicas, and a new store waits for the highest.
*/}}
{{- $name := include "decree.name" . }}
{{- $state := include "decree.state" . | fromJson }}
{{- $request := dict "act" $state.act "revision" $state.revision "asked" (int .Values.newStoreRevision | toString) }}
{{- $spent := dict }}
{{- $rollback := dict }}
{{- range $state.earlier }}
{{- $_ := set $spent . "--version" }}
{{- end }}
{{- with int .Values.newStoreRevision }}
{{- $_ := set $spent (print "ASKED_" .) "true" }}
{{- end }}
{{- with $state.repair }}
{{- $_ := set $request "repair" . }}
{{- $_ := set $spent . "true" }}
{{- end }}
{{- with $state.task }}
{{- $_ := set $request $state.act (get (dict "found" "serve" "restore" "snapshot" "recover" "recover") .) }}
{{- $_ := set $spent (print "SEEN_" $state.act) . }}
{{- $_ := set $rollback $state.act "--version" }}
{{- end }}

{{- if eq $state.task "found" }}
{{- $_ := set $request "founder" (print $name "-found-" .Release.Revision "-" (trunc -5 $state.act)) }}
{{- $_ := set $request "once" $state.once }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . "found" $request.founder) | nindent 2 }}
spec:
  template:
    {{- include "decree.founder" (list . $state.once) | nindent 4 }}
{{- end }}

{{- $maps := list (list "request" "" $request) }}
{{- if $state.sees }}
{{- $maps = append $maps (list "rollback" "before-hook-creation" $rollback) }}
{{- $maps = append $maps (list "unhooked" "before-hook-creation,hook-succeeded" (pick $request $state.act)) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "decree.metadata" (list . "store" (print $name "-spent")) | nindent 2 }}
  # A rollback can follow `helm uninstall --keep-history`.
  annotations: {helm.sh/resource-policy: keep}
stringData: {{ toJson $spent }}
{{- else }}
{{- $sizes := dict (print "DECREE_HAD_REPLICAS_" (int .Values.replicas)) "true" }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "decree.metadata" (list . "store" (print $name "-sizes")) | nindent 2 }}
  # The claims outlive the release too.
  annotations: {helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: Delete=false}
stringData: {{ toJson $sizes }}
{{- if and $state.mayFound (not $state.repairs) }}
{{- $pod := include "decree.founder" (list . (print $name "-backup-")) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . "found" (print $name "-found-" (sha256sum $pod | trunc 8))) | nindent 2 }}
spec:
  template:
    {{- $pod | nindent 4 }}
{{- end }}
---
# This never runs by itself. To begin an empty store while no volume has data:
#   kubectl -n {{ .Release.Namespace }} create job {{ $name }}-found-1 --from=cronjob/{{ $name }}-found
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "decree.metadata" (list . "found" (print $name "-found")) | nindent 2 }}
spec:
  suspend: true
  # February has no such day, so it also does no harm to resume this.
  schedule: "0 0 31 2 *"
  jobTemplate:
    spec:
      template:
        {{- include "decree.founder" (list . "") | nindent 8 }}
{{- end }}
{{- range $maps }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "decree.metadata" (list $ "store" (print $name "-" (first .))) | nindent 2 }}
  {{- with index . 1 }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: {{ . }}
  {{- end }}
data: {{ toJson (last .) }}
{{- end }}
