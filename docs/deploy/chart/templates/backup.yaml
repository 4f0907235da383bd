{{- include "sqsd.defaults" . }}
{{- with .Values.backup }}
{{- if .claim }}
{{- $plan := ternary .incremental . .incremental.enabled }}
{{- $args := list "backup" "--data-dir=/data" (print "--keep=" (int $plan.keep)) }}
{{- if .incremental.enabled }}
{{- $args = concat $args (list "--incremental" (print "--keep-hourly=" (int $plan.keepHourly))) }}
{{- end }}
{{- $volume := dict "name" "backups" "persistentVolumeClaim" (dict "claimName" (include "sqsd.text" .claim)) }}
{{- $pod := dict "root" $ "name" "backup" "volume" $volume "args" (append $args "/backups") "restartPolicy" "Never" }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $.Release.Name }}-backup
  {{- include "sqsd.metadata" (list $) | nindent 2 }}
spec:
  schedule: {{ $plan.schedule | quote }}
  {{- if eq (toString .claim) $.Values.restore.claim }}
  suspend: true
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: {{- include "sqsd.labels" (list $) | nindent 8 }}
    spec:
      backoffLimit: 2
      ttlSecondsAfterFinished: 600 # a finished pod blocks the deletion of the node's volume
      activeDeadlineSeconds: 21600 # no other backup starts while one hangs
      template: {{- include "sqsd.adminPod" $pod | nindent 8 }}
{{- end }}
{{- end }}
