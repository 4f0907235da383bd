{{- include "sqsd.defaults" . }}
{{- if .Values.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  {{- include "sqsd.metadata" (list .) | nindent 2 }}
spec:
  maxUnavailable: 1 # however many nodes there are, two of them may hold a shard's quorum
  selector:
    matchLabels: {{ include "sqsd.selector" . }}
{{- end }}
{{- /* An open peer port would bypass authentication. Without authentication, the rule for clients could only widen other policies. */}}
{{- $bypassable := and (not .Values.peerCertsSecret) (or .Values.credentialsSecret (has .Values.settings.access (list "log" "enforce"))) }}
{{- if or .Values.networkPolicy.enabled $bypassable }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  {{- include "sqsd.metadata" (list .) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "sqsd.selector" . }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7001}]
      from:
        - podSelector:
            matchLabels: {{ include "sqsd.selector" . }}
    - ports: [{port: 9324}]
      {{- with .Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
        {{- if include "sqsd.workers" $ | fromYaml }}
        - podSelector:
            matchLabels: {{ include "sqsd.workerSelector" $ }}
        {{- end }}
      {{- end }}
    - ports: [{port: 9325}]
      {{- with .Values.networkPolicy.metrics }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .Values.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- if .Values.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "sqsd.serviceAccountName" . | quote }}
  {{- include "sqsd.metadata" (list .) | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- include "sqsd.strings" . | nindent 4 }}
  {{- end }}
{{- end }}
