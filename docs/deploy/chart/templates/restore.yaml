{{- include "sqsd.defaults" . }}
{{- with .Values.restore.claim }}
{{- /* The image has no shell, so a status display keeps the pod running for `kubectl exec`. */}}
{{- $args := list "status" "--data-dir=/data" "--watch" "--every=8760h" }}
{{- $volume := dict "name" "backups" "persistentVolumeClaim" (dict "claimName" (include "sqsd.text" .)) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-restore
  {{- include "sqsd.metadata" (list $) | nindent 2 }}
spec:
  strategy: {type: Recreate}
  minReadySeconds: 3 # the command exits at once if the node is down
  selector:
    matchLabels: {app.kubernetes.io/name: sqsd-restore, app.kubernetes.io/instance: {{ $.Release.Name }}-restore}
  template: {{- include "sqsd.adminPod" (dict "root" $ "name" "restore" "volume" $volume "args" $args "restartPolicy" "Always") | nindent 4 }}
{{- end }}
