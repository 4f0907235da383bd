{{/* The labels that select the nodes' pods. They are immutable in the StatefulSet. */}}
{{- define "sqsd.selector" -}}
{app.kubernetes.io/instance: {{ .Release.Name }}}
{{- end }}

{{/* An object's labels. The argument is a list of the root context and, optionally, further labels. */}}
{{- define "sqsd.labels" -}}
{{- $root := first . }}
{{- $own := dict "app.kubernetes.io/name" "sqsd" "app.kubernetes.io/instance" $root.Release.Name }}
{{- include "sqsd.strings" (merge $own (first (rest .) | default dict) $root.Values.commonLabels) }}
{{- end }}

{{/* An object's namespace and labels. The argument is as for sqsd.labels. */}}
{{- define "sqsd.metadata" -}}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "sqsd.labels" . | nindent 2 }}
{{- end }}

{{- define "sqsd.serviceAccountName" -}}
{{ .Values.serviceAccount.name | default (ternary .Release.Name "" .Values.serviceAccount.create) }}
{{- end }}

{{/*
The fields that all pods share. They run as the same user, who owns the admin socket. The argument is a list of the root context and,
optionally, a map with the pod's own account or mountsToken.
*/}}
{{- define "sqsd.pod" -}}
{{- $own := first (rest .) | default dict }}
{{- with first . }}
{{- $security := .Values.podSecurityContext }}
{{- if .Values.platformAssignsUser }}{{ $security = omit $security "runAsUser" "fsGroup" }}{{ end -}}
securityContext: {{- toYaml $security | nindent 2 }}
automountServiceAccountToken: {{ $own.mountsToken | default false }}
{{- with $own.account | default (include "sqsd.serviceAccountName" .) }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "sqsd.container" -}}
image: {{ quote .Values.image }}
imagePullPolicy: {{ .Values.pullPolicy }}
securityContext: {{- toYaml .Values.containerSecurityContext | nindent 2 }}
{{- end }}

{{/* The value affinity, with the rules that keep the nodes apart. */}}
{{- define "sqsd.affinity" -}}
{{- $preferred := "preferredDuringSchedulingIgnoredDuringExecution" }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $ownPods := dict "matchLabels" (include "sqsd.selector" . | fromYaml) }}
{{- $apart := deepCopy (.Values.affinity.podAntiAffinity | default dict) }}
{{- if not (hasKey $apart $preferred) }}
{{- $zones := dict "topologyKey" "topology.kubernetes.io/zone" "labelSelector" $ownPods }}
{{- $_ := set $apart $preferred (list (dict "weight" 100 "podAffinityTerm" $zones)) }}
{{- end }}
{{- if .Values.onePodPerMachine }}
{{- $machines := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $ownPods }}
{{- $_ := set $apart $required (append (get $apart $required | default list) $machines) }}
{{- end }}
{{- toYaml (set (deepCopy .Values.affinity) "podAntiAffinity" $apart) }}
{{- end }}
