{{/* The groups of alerts.yml, limited to this release, so that several releases can share a Prometheus. */}}
{{- define "sqsd.ruleGroups" -}}
{{- if not .Values.serviceMonitor.enabled }}
{{- fail "prometheusRule needs the labels that the ServiceMonitor gives the metrics: set serviceMonitor.enabled=true." }}
{{- end }}
{{- $groups := (.Files.Get "files/alerts.yml" | fromYaml).groups }}
{{- $unknown := .Values.prometheusRule.disabled }}
{{- range $group := $groups }}
{{- $job := print $.Release.Name (ternary "-workers" "" (eq $group.name "sqsd-workers")) }}
{{- /* One series with the release's namespace and job, and the value 1. */}}
{{- $release := printf `label_replace(label_replace(vector(1), "namespace", %q, "", ""), "job", %q, "", "")` $.Release.Namespace $job }}
{{- $rules := list }}
{{- range $group.rules }}
{{- $unknown = without $unknown .alert }}
{{- if not (has .alert $.Values.prometheusRule.disabled) }}
{{- $rules = append $rules (set . "expr" (printf "(%s) and on (namespace, job) %s" (trim .expr) $release)) }}
{{- end }}
{{- end }}
{{- $_ := set $group "rules" $rules }}
{{- end }}
{{- with $unknown }}
{{- fail (printf "prometheusRule.disabled has %s, but docs/deploy/alerts.yml has no such alert." (first .)) }}
{{- end }}
{{- toYaml $groups }}
{{- end }}
