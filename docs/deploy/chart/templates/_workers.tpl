{{/* The workers by name, as YAML, with their defaults. A worker that is null has been removed. */}}
{{- define "sqsd.workers" -}}
{{- $workers := dict }}
{{- range $name, $worker := .Values.workers }}
{{- if kindIs "map" $worker }}
{{- $worker = deepCopy $worker }}
{{- include "sqsd.fill" (list $worker $.Values.workerDefaults) }}
{{- include "sqsd.fill" (list $worker (dict "queue" $name "profile" $name)) }}
{{- $_ := set $workers $name $worker }}
{{- end }}
{{- end }}
{{- toYaml $workers }}
{{- end }}

{{/* The labels that select all workers' pods. With the release's own instance label, the nodes' selectors would match them. */}}
{{- define "sqsd.workerSelector" -}}
{app.kubernetes.io/name: sqsd-worker, app.kubernetes.io/instance: {{ .Release.Name }}-worker}
{{- end }}

{{/* The seconds that a worker may need to stop: one call, and 90 to delete its messages during a failover. The argument is its timeout. */}}
{{- define "sqsd.workerGracePeriod" -}}
{{- $start := mustToDate "2006-01-02" "2000-01-01" }}
{{- add (sub (mustDateModify . $start | unixEpoch) (unixEpoch $start)) 90 }}
{{- end }}

{{/* The arguments of a worker's container. The argument is a list of the root context, the worker's name and its values. */}}
{{- define "sqsd.workerArgs" -}}
{{- $root := index . 0 }}
{{- $name := index . 1 }}
{{- $worker := index . 2 }}
{{- if eq (empty $worker.url) (empty $worker.lambda) }}
{{- fail (printf "workers.%s needs exactly one target: set url or lambda." $name) }}
{{- end }}
{{- $service := printf "http%s://%s.%s.svc:9324" (ternary "" "s" (empty $root.Values.tlsSecret)) $root.Release.Name $root.Release.Namespace -}}
- worker
- {{ print "--endpoint=" ($worker.endpoint | default $service) | quote }}
- {{ include "sqsd.flag" (ternary (list "lambda" $worker.lambda) (list "url" $worker.url) (empty $worker.url)) }}
- --timeout={{ $worker.timeout }}
- --metrics-listen=0.0.0.0:9325
{{- if $worker.caSecret }}
- --ca=/etc/sqsd/ca/ca.crt
{{- end }}
{{- if $worker.headersSecret }}
- --header-file=/etc/sqsd/headers/headers
{{- end }}
{{- range $header, $value := $worker.headers }}
{{- if not (kindIs "invalid" $value) }}
- {{ printf "--header=%s: %s" $header (include "sqsd.text" $value) | quote }}
{{- end }}
{{- end }}
{{- range $flag, $value := $worker.settings }}
{{- if include "sqsd.items" (list $value) }}
- {{ include "sqsd.flag" (list $flag $value) }}
{{- end }}
{{- end }}
- "--" # a queue's name may start with a hyphen
- {{ include "sqsd.text" $worker.queue | quote }}
{{- end }}
