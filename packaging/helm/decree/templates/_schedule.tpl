{{/* SPDX-License-Identifier: MIT */}}

{{/* Fails if the text is no schedule of a CronJob. Kubernetes would refuse it only after other objects have changed. */}}
{{- define "decree.checkSchedule" -}}
{{- /* Whether a time zone may come first depends on the version of Kubernetes, so the API server judges that. */}}
{{- $schedule := regexReplaceAll `^(CRON_)?TZ=\S* ` . "" | trim }}
{{- if not (regexMatch `^@(yearly|annually|monthly|weekly|daily|midnight|hourly|every [-+]?(0|([0-9.]+([nuµμm]?s|m|h))+))$` $schedule) }}
{{- $fields := regexSplit `[\s\pZ]+` (lower $schedule) -1 }}
{{- if ne (len $fields) 5 }}
{{- fail (printf `backup.schedule is %q, but needs five fields, such as "17 * * * *", or a form such as @daily or "@every 6h"` .) }}
{{- end }}
{{- range $index, $kind := list
  (dict "title" "minutes" "least" 0 "most" 59)
  (dict "title" "hours" "least" 0 "most" 23)
  (dict "title" "days of the month" "least" 1 "most" 31)
  (dict "title" "months" "least" 1 "most" 12 "names" (splitList " " "jan feb mar apr may jun jul aug sep oct nov dec"))
  (dict "title" "days of the week" "least" 0 "most" 6 "names" (splitList " " "sun mon tue wed thu fri sat")) }}
{{- range index $fields $index | splitList "," | compact }}
{{- include "decree.checkScheduleItem" (list $kind .) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes the kind of a field, and one item of its list, such as 5, mon-fri or 0-30/10. */}}
{{- define "decree.checkScheduleItem" -}}
{{- $kind := first . }}
{{- $span := regexReplaceAll `/\+?0*[1-9][0-9]*$` (last .) "" }}
{{- range $index, $name := $kind.names }}
{{- $span = regexReplaceAll (print `\b` $name `\b`) $span (add $kind.least $index | toString) }}
{{- end }}
{{- $low := splitList "-" $span | first | atoi }}
{{- $high := splitList "-" $span | last | atoi }}
{{- $fits := and (regexMatch `^\+?[0-9]+(-\+?[0-9]+)?$` $span) (le $kind.least $low) (le $low $high) (le $high $kind.most) }}
{{- if not (or $fits (regexMatch `^[*?](-[^/]*)?$` $span)) }}
{{- fail (printf "backup.schedule has %q for the %s. Write *, a number from %d to %d, or a rising range; a step such as /2 may follow"
  (last .) $kind.title $kind.least $kind.most) }}
{{- end }}
{{- end }}
