{{- /* SPDX-License-Identifier: MIT */}}
{{- /* Refuses an installation or upgrade before anything changes. */}}
{{- $name := include "decree.name" . }}
{{- $space := .Release.Namespace }}
{{- $replicas := int .Values.replicas }}
{{- $state := include "decree.state" . | fromJson }}
{{- $ready := int $state.ready }}
{{- $isForced := eq (int .Values.forceRevision) .Release.Revision }}
{{- $force := print "--set forceRevision=" .Release.Revision }}

{{- /* The values by themselves. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $name) }}
{{- fail "the name of the release must begin with a letter, and have at most 40 letters, digits and dashes; or set fullnameOverride" }}
{{- end }}
{{- if hasSuffix "-" $name }}
{{- fail "fullnameOverride must not end with a dash, because it is the name of a Service" }}
{{- end }}
{{- /* A colon before a slash belongs to the registry's port. A tag may stand before a digest, but not before a second tag. */}}
{{- if regexMatch (ternary ":[^/]*$" "@" (empty .Values.image.digest)) (.Values.image.repository | default "") }}
{{- fail "image.repository takes only the registry and the name. Put a tag into image.tag, and a digest into image.digest" }}
{{- end }}
{{- if and (.Values.service).nodePort (eq ((.Values.service).type | default "ClusterIP") "ClusterIP") }}
{{- fail "service.nodePort needs service.type=NodePort or LoadBalancer. For ClusterIP, set service.nodePort=0" }}
{{- end }}
{{- if .Values.backup.enabled }}
{{- include "decree.checkSchedule" (.Values.backup.schedule | default "") }}
{{- end }}
{{- if and .Values.tls.certManager (not .Values.tls.enabled) }}
{{- fail "tls.certManager needs tls.enabled=true" }}
{{- end }}
{{- if and (.Values.auth).enabled (not .Values.rootPasswordSecret) }}
{{- fail "auth.enabled needs rootPasswordSecret" }}
{{- end }}
{{- /* The members would refuse the job that switches users on, and the store would stay open unnoticed. */}}
{{- $allowsPlain := list .Values.extraArgs .Values.extraEnv | toJson | regexMatch "(?i)peer.allow.plaintext" }}
{{- if and (.Values.auth).enabled (not (or .Values.tls.enabled .Values.networkPolicy $allowsPlain .Values.restoreFile .Values.recoverPod)) }}
{{- fail "auth.enabled needs tls.enabled or networkPolicy, because the peer port gives all data. If something else guards it, add --peer-allow-plaintext to extraArgs" }}
{{- end }}
{{- if and .Values.restoreFile .Values.recoverPod }}
{{- fail "set restoreFile or recoverPod, not both" }}
{{- end }}
{{- $pods := list }}
{{- range until $replicas }}
{{- $pods = append $pods (print $name "-" .) }}
{{- end }}
{{- if and .Values.recoverPod (not (has .Values.recoverPod $pods)) }}
{{- fail (print "recoverPod must be one of " (join ", " $pods) ". Set replicas to the number of members, and keep it until the cluster is back") }}
{{- end }}
{{- if and (gt $replicas 1) (list .Values.extraArgs .Values.extraEnv | toJson | regexMatch "(?i)force.new.cluster\"|force-new-cluster=[t1]") }}
{{- fail "--force-new-cluster would make a cluster of each replica. Use recoverPod instead" }}
{{- end }}
{{- range .Values.extraArgs }}
{{- if regexMatch "^--?(name|replicas|auto-join|data|data-dir|cluster|initial-cluster)(=|$)" . }}
{{- fail (print "remove " . " from extraArgs: the chart sets the members and their folders, and other ones could split or empty the store") }}
{{- end }}
{{- end }}

{{- if and $state.sees .Release.IsInstall (gt (int .Values.newStoreRevision) 1) }}
{{- fail "newStoreRevision is left over from an earlier release, and would act again at a later upgrade. Remove it" }}
{{- end }}

{{- /* The hooks replace these without asking. */}}
{{- range list "-rollback" "-unhooked" }}
{{- $map := lookup "v1" "ConfigMap" $space (print $name .) }}
{{- $labels := dig "metadata" "labels" dict $map }}
{{- if and $map (ne (print (get $labels "app.kubernetes.io/name") "/" (get $labels "app.kubernetes.io/component")) "decree/store") }}
{{- fail (print "the chart needs the name of the ConfigMap " $name . ", which is not its own. Rename that one") }}
{{- end }}
{{- end }}

{{- /* A higher number would act at some later upgrade, and a lower one would never act. */}}
{{- $asked := int .Values.newStoreRevision }}
{{- if and $state.sees (or (gt $asked .Release.Revision) (and (gt $asked 0) (lt $asked .Release.Revision) (not $state.wasAsked))) }}
{{- fail (print "to begin an empty store with this upgrade, set newStoreRevision=" .Release.Revision ". Otherwise set it to 0") }}
{{- end }}

{{- /* A job can neither change nor run again. */}}
{{- $job := print $name "-" $state.task }}
{{- if and $state.repairs (lookup "batch/v1" "Job" $space $job) }}
{{- fail (print "the job " $job " is from an earlier revision. Set restoreFile=,recoverPod= to start the members. To " $state.task " again, first run: kubectl -n " $space " delete job " $job) }}
{{- end }}

{{- /* A spent value can return from an old file of values, or by --reuse-values, which skips a failed upgrade that has cleared it. */}}
{{- if and $state.repeatsRepair (not $isForced) }}
{{- $value := ternary (print "recoverPod=" .Values.recoverPod) (print "restoreFile=" .Values.restoreFile) (eq $state.task "recover") }}
{{- fail (print $value " was requested before, and would stop all members again. If it is left over, add --set restoreFile=,recoverPod= to this command. To " $state.task " again, add " $force) }}
{{- end }}

{{- /* Each installation has revision 1. So forceRevision cannot overrule this, because it could be left over too. */}}
{{- if $state.repeatsAsking }}
{{- fail "an earlier installation had newStoreRevision=1 too, so install without it. If the pods then wait, helm prints the upgrade that begins an empty store" }}
{{- end }}

{{- /* Helm forgets the job of a failed upgrade. That does no harm only if this upgrade asks for the same empty store. */}}
{{- range (lookup "batch/v1" "Job" $space "").items }}
{{- $task := regexFind (print "^" $name "-(found|restore|recover)") .metadata.name | trimPrefix (print $name "-") }}
{{- if and $task (contains "$(ACT_" (toJson .spec)) (not (dig "status" "conditions" list .)) }}
{{- $isForgotten := $.Release.IsInstall }}
{{- range regexFindAll "sh[.]helm[.]release[.][^\"]+" (toJson .spec) -1 | default list | uniq | rest }}
{{- $hasSucceeded := has (include "decree.recordStatus" (list $ .)) (list "deployed" "superseded") }}
{{- $isForgotten = or $isForgotten (and (not $hasSucceeded) (ne $task $state.task)) }}
{{- end }}
{{- if $isForgotten }}
{{- fail (print "the job of a failed revision may still begin a store, so first run: kubectl -n " $space " delete job " .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Kubernetes would refuse this only after the hooks have run. It may have changed the unit, so only equal units are compared. */}}
{{- range dig "spec" "volumeClaimTemplates" list $state.set }}
{{- $old := toString .spec.resources.requests.storage }}
{{- $new := toString $.Values.storage.size }}
{{- if and (ne $old $new) (eq (regexReplaceAll "^[1-9][0-9]*" $old "") (regexReplaceAll "^[1-9][0-9]*" $new "")) }}
{{- fail (print "Kubernetes does not let storage.size change from " $old ". Enlarge the claims data-" $name "-N themselves") }}
{{- end }}
{{- end }}

{{- /* Pods with another name would find neither their claims nor their cluster. */}}
{{- if not $state.set }}
{{- range (lookup "apps/v1" "StatefulSet" $space "").items }}
{{- if deepEqual .spec.selector.matchLabels (include "decree.labels" (list $ "member") | fromYaml) }}
{{- fail (print "the name cannot change, because the claims have it. Set fullnameOverride=" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* A store that begins can ask only the replicas that run, so no other volume may exist. */}}
{{- $forgets := and (eq $ready 0) (not $state.shrinks) (lt $replicas (int $state.members)) }}
{{- $begins := or $state.task (not $state.set) }}
{{- if or $begins (and $forgets (not $isForced)) }}
{{- $others := list }}
{{- range untilStep $replicas 31 1 }}
{{- $others = append $others (print "data-" $name "-" .) }}
{{- end }}
{{- $found := list }}
{{- range (lookup "v1" "PersistentVolumeClaim" $space "").items }}
{{- if and (has .metadata.name $others) (not .metadata.deletionTimestamp) }}
{{- $found = append $found .metadata.name }}
{{- end }}
{{- end }}
{{- if $found }}
{{- $wayOut := ternary (print ", or accept that with " $force) "" (not $begins) }}
{{- fail (print "no pod would use " (join ", " $found) ", which may have the data, so a second store could begin. Raise replicas, or delete these claims" $wayOut) }}
{{- end }}
{{- end }}

{{- /* Helm 4 notices this conflict only when the hooks have run, and members have left. */}}
{{- $managers := dig "metadata" "managedFields" list $state.set }}
{{- $applies := false }}
{{- range $managers }}
{{- $applies = or $applies (and (eq .operation "Apply") (hasPrefix "helm" .manager)) }}
{{- end }}
{{- if and $applies (or $state.repairs $state.shrinks) (ne (int $state.running) (ternary 0 $replicas $state.repairs)) }}
{{- range $index, $entry := $managers }}
{{- if eq ($entry.subresource | default "") "scale" }}
{{- $path := print "/metadata/managedFields/" $index }}
{{- $patch := list (dict "op" "test" "path" (print $path "/subresource") "value" "scale") (dict "op" "remove" "path" $path) }}
{{- fail (print "since `kubectl scale`, Helm may not change the number of pods. Give it back to Helm, and try again: kubectl -n " $space " patch statefulset " $name " --type=json -p '" (toJson $patch) "'") }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Kubernetes restarts the highest pod although a lower one is down. If none is ready, no quorum can be lost. */}}
{{- $expected := min $state.running $state.members }}
{{- if and (gt $ready 0) (lt $ready $expected) (not $state.repairs) (not $isForced) }}
{{- fail (print "only " $ready " of " $expected " members are ready, so a restart may stop the cluster. Fix them first, or accept that with " $force) }}
{{- end }}
