{{- if (.Values.backup).claim }}
{{- $number := int .Values.backup.pod }}
{{- $pods := add .Values.nodes .Values.more }}
{{- if or (lt $number 1) (gt $number $pods) }}
{{- fail (printf "backup.pod is %v, but the pods have the numbers 1 to %d." .Values.backup.pod $pods) }}
{{- end }}
{{- $pod := printf "%s-%d" .Release.Name $number }}
{{- /* --reuse-values from an older chart lacks these defaults. */}}
{{- $incremental := mergeOverwrite (dict "schedule" "* * * * *" "keep" 60 "keepHourly" 48) (.Values.backup.incremental | default dict) }}
{{- $plan := .Values.backup }}
{{- if $incremental.enabled }}{{ $plan = $incremental }}{{ end }}
# With authentication on, only the admin socket in a data directory serves backups. The job therefore runs on a pod's machine and mounts
# its volume.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
  labels: {app.kubernetes.io/name: sqsd, app.kubernetes.io/instance: {{ .Release.Name }}}
spec:
  schedule: {{ $plan.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      ttlSecondsAfterFinished: 600 # a finished pod blocks the deletion of the node's volume
      activeDeadlineSeconds: 21600 # no other backup starts while one hangs
      template:
        metadata:
          labels: {app.kubernetes.io/name: sqsd-backup} # without the instance, which the Services select
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext: {{- include "sqsd.podSecurity" . | nindent 12 }}
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: {statefulset.kubernetes.io/pod-name: {{ $pod }}}
          {{- with .Values.tolerations }}
          tolerations: {{- toYaml . | nindent 12 }}
          {{- end }}
          containers:
            - name: backup
              image: {{ .Values.image }}
              imagePullPolicy: {{ .Values.pullPolicy }}
              args:
                - backup
                - --data-dir=/data
                - {{ include "sqsd.flag" (list "keep" $plan.keep) }}
                {{- if $incremental.enabled }}
                - --incremental
                - {{ include "sqsd.flag" (list "keep-hourly" $plan.keepHourly) }}
                {{- end }}
                - /backups
              resources: {{- toYaml .Values.backup.resources | nindent 16 }}
              securityContext: {{- include "sqsd.containerSecurity" . | nindent 16 }}
              volumeMounts:
                - {name: data, mountPath: /data, readOnly: true}
                - {name: backups, mountPath: /backups}
          volumes:
            - name: data
              persistentVolumeClaim: {claimName: data-{{ $pod }}}
            - name: backups
              persistentVolumeClaim: {claimName: {{ include "sqsd.text" .Values.backup.claim | quote }}}
{{- end }}
