{{- /* SPDX-License-Identifier: MIT */}}
{{- /*
A store begins only by a job, which founds, restores or recovers it. decree then lets it start only when all other replicas are
empty. So the volumes never have two stores that serve.

The jobs get their variables from three ConfigMaps. The first is an ordinary object, and is all that a release without hooks needs.
A rollback brings back an earlier version of it, with the jobs of that revision. So the other two are hooks, which neither a
rollback nor an uninstallation restores or deletes, and they override the variables of earlier revisions.

  NAME-request   ACT_x is the first word of the job's command, and SERIES_y is the series of the backups
  NAME-store     each installation or upgrade sets all earlier ACT_x to --version, so that those jobs succeed and do nothing.
                 It also sets all SERIES_y, and the number of replicas that must be empty, to their present values
  NAME-rollback  a rollback sets the ACT_x of the revision to which it returns to --version

The hooks override only names that they have seen, so they do not hinder a later installation or upgrade with --no-hooks.
*/}}
{{- $name := include "decree.name" . }}
{{- $state := include "decree.state" . | fromJson }}
{{- $request := dict "series" $state.series $state.seriesKey $state.series "awaitedKey" $state.awaitedKey "act" $state.act }}
{{- $rollback := dict }}
{{- with $state.task }}
{{- $_ := set $request $state.act (get (dict "found" "serve" "restore" "snapshot" "recover" "recover") .) }}
{{- $_ := set $rollback $state.act "--version" }}
{{- end }}

{{- $store := dict "series" $state.series "act" $state.act }}
{{- range concat $state.keys (list "replicas" $state.awaitedKey "SERIES_" $state.seriesKey) }}
{{- if hasPrefix "replicas" . }}
{{- $_ := set $store . (toString (int $.Values.replicas)) }}
{{- else if hasPrefix "SERIES_" . }}
{{- $_ := set $store . $state.series }}
{{- else if and (hasPrefix "ACT_" .) (ne . $state.act) }}
{{- $_ := set $store . "--version" }}
{{- end }}
{{- end }}

{{- if eq $state.task "found" }}
{{- $pod := include "decree.founder" . }}
{{- /* Under `helm template` a job with a new name is a new request, so the name changes only when the job must. */}}
{{- $_ := set $request "founder" (print $name "-found-" .Release.Revision "-" (sha256sum $pod | trunc 5)) }}
{{- $_ := set $request "traces" $state.traces }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "decree.metadata" (list . "found" $request.founder) | nindent 2 }}
spec:
  template:
    {{- $pod | nindent 4 }}
{{- end }}

{{- /* The output of `helm template` is applied as it is, so it has no hooks. */}}
{{- $maps := list (list "request" "" $request) }}
{{- if $state.sees }}
{{- /* The last hook empties NAME-rollback. It also undoes the one before it for a tool that applies all hooks as objects. */}}
{{- $maps = concat $maps (list (list "store" "pre-install,pre-upgrade" $store) (list "rollback" "pre-rollback" $rollback)
  (list "rollback" "pre-install,pre-upgrade" dict)) }}
{{- end }}
{{- range $maps }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "decree.metadata" (list $ "store" (print $name "-" (first .))) | nindent 2 }}
  {{- with index . 1 }}
  annotations:
    helm.sh/hook: {{ . }}
    # If the job that removes members fails, this hook does not run.
    helm.sh/hook-weight: "1"
  {{- end }}
data: {{ toJson (last .) }}
{{- end }}
