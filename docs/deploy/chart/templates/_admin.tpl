{{/*
The template of a pod that runs an admin command. With authentication on, only the admin socket in a data directory serves backups,
imports and roles. The pod therefore runs on a node's machine and mounts its volume.

The argument is a map of root (the context), name, args, restartPolicy and a further volume, which is mounted at /ITS-NAME.
*/}}
{{- define "sqsd.adminPod" -}}
{{- $values := .root.Values }}
{{- $number := int $values.backup.pod }}
{{- $pods := add $values.nodes $values.more }}
{{- if or (lt $number 1) (gt $number $pods) }}
{{- fail (printf "backup.pod is %v, but the pods have the numbers 1 to %d." $values.backup.pod $pods) }}
{{- end }}
{{- $pod := printf "%s-%d" .root.Release.Name $number }}
{{- /* With the release's own instance label, the Services and the disruption budget would select this pod. */}}
{{- $own := dict "app.kubernetes.io/name" (print "sqsd-" .name) "app.kubernetes.io/instance" (print .root.Release.Name "-" .name) -}}
metadata:
  labels: {{- include "sqsd.strings" (merge $own $values.podLabels $values.commonLabels) | nindent 4 }}
spec:
  restartPolicy: {{ .restartPolicy }}
  {{- include "sqsd.pod" (list .root) | nindent 2 }}
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {statefulset.kubernetes.io/pod-name: {{ $pod }}}
  containers:
    - name: {{ .name }}
      {{- include "sqsd.container" .root | nindent 6 }}
      args: {{- toYaml .args | nindent 8 }}
      resources: {{- toYaml $values.backup.resources | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /data, readOnly: true}
        - {name: {{ .volume.name }}, mountPath: /{{ .volume.name }}}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-{{ $pod }}}
    - {{ toYaml .volume | nindent 6 | trim }}
{{- end }}
