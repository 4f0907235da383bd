{{- include "sqsd.defaults" . }}
{{- $name := print .Release.Name "-roles" }}
{{- if kindIs "map" .Values.roles }}
{{- $roles := include "sqsd.roles" . }}
{{- $args := list "role" "apply" "/roles/roles.json" "--data-dir=/data" "--issuer=chart" "--kubernetes" "--wait=1m" }}
{{- $volume := dict "name" "roles" "configMap" (dict "name" $name) }}
{{- $pod := include "sqsd.adminPod" (dict "root" . "name" "roles" "volume" $volume "args" $args "restartPolicy" "Never") }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  {{- include "sqsd.metadata" (list .) | nindent 2 }}
data:
  roles.json: {{ quote $roles }}
---
# Each revision applies the roles once. If the nodes did, one that restarts with old values could restore access that has been withdrawn.
# This is no hook, because --wait runs hooks only when the workers are ready, and they may need their roles for that.
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job is immutable, and the revision is always 1 for tools that use `helm template`. */}}
  name: {{ trunc 54 $name }}-{{ print .Release.Revision $roles $pod | sha256sum | trunc 8 }}
  {{- include "sqsd.metadata" (list .) | nindent 2 }}
spec:
  backoffLimit: 4 # each pod waits only briefly, because it keeps the node's volume from moving to another machine
  activeDeadlineSeconds: 900
  template: {{- $pod | nindent 4 }}
{{- else if .Release.IsUpgrade }}
{{- if lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "roles.json" "{}" | fromJson }}
{{- fail "The release has roles, which would keep their access without the value roles. Set each role to null, or pass a complete values file with roles: {} and reuse no values." }}
{{- end }}
{{- end }}
