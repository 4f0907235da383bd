{{/* The file for `sqsd role apply`. A role also trusts the workers that name it. A role that is null has been removed. */}}
{{- define "sqsd.roles" -}}
{{- $workers := include "sqsd.workers" . | fromYaml }}
{{- $roles := dict }}
{{- range $name, $role := .Values.roles }}
{{- if kindIs "map" $role }}
{{- $accounts := $role.serviceAccounts | default list }}
{{- range $workerName, $worker := $workers }}
{{- if eq $worker.role $name }}
{{- $accounts = append $accounts (printf "%s/%s-worker-%s" $.Release.Namespace $.Release.Name $workerName) }}
{{- end }}
{{- end }}
{{- if not $accounts }}
{{- fail (printf "roles.%s needs serviceAccounts, or a worker that has this role." $name) }}
{{- end }}
{{- $_ := set $roles $name (set (deepCopy $role) "serviceAccounts" $accounts) }}
{{- end }}
{{- end }}
{{- toJson $roles }}
{{- end }}

{{/* A role's ARN. The argument is a list of the root context and the role's name. */}}
{{- define "sqsd.roleARN" -}}
{{- $flag := include "sqsd.flag" (list "account" ((first .).Values.settings.account | default "0")) -}}
arn:aws:iam::{{ regexFind "[0-9]+" $flag }}:role/{{ last . }}
{{- end }}
