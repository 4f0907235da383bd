{{- include "sqsd.defaults" . }}
{{- $workers := include "sqsd.workers" . | fromYaml }}
{{- range $name, $worker := $workers }}
{{- $selector := set (include "sqsd.workerSelector" $ | fromYaml) "app.kubernetes.io/component" $name }}
{{- $isSigned := or $.Values.credentialsSecret (eq (toString $.Values.settings.access) "enforce") }}
{{- if and $isSigned (not (or $worker.role $worker.credentialsSecret $worker.extraEnv $worker.endpoint)) }}
{{- fail (printf "workers.%s needs an access key or a role, because the nodes authenticate: set its credentialsSecret or role." $name) }}
{{- end }}
{{- $account := "" }}
{{- if $worker.role }}
{{- if $worker.credentialsSecret }}
{{- fail (printf "workers.%s has both a role and a credentialsSecret: remove one." $name) }}
{{- else if not (kindIs "map" (get ($.Values.roles | default dict) $worker.role)) }}
{{- fail (printf "workers.%s has the role %s, which the value roles lacks." $name $worker.role) }}
{{- end }}
{{- $account = printf "%s-worker-%s" $.Release.Name $name }}
---
# With a shared account, other pods could assume the worker's role.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account }}
  {{- include "sqsd.metadata" (list $) | nindent 2 }}
{{- end }}
{{- /* Each volume has one key, so that caSecret can name a Secret that also holds a private key. */}}
{{- $secrets := list }}
{{- range list (list "credentials" "credentials" $worker.credentialsSecret) (list "headers" "headers" $worker.headersSecret)
  (list "ca" "ca.crt" $worker.caSecret) }}
{{- if last . }}{{ $secrets = append $secrets (dict "volume" (first .) "key" (index . 1) "name" (include "sqsd.text" (last .))) }}{{ end }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-worker-{{ $name }}
  {{- include "sqsd.metadata" (list $) | nindent 2 }}
spec:
  {{- if not (kindIs "invalid" $worker.replicas) }}
  replicas: {{ int $worker.replicas }}
  {{- end }}
  minReadySeconds: 10 # a new worker is ready until its first attempt to reach the target has failed
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- include "sqsd.strings" (merge (dict) $selector $worker.podLabels $.Values.podLabels $.Values.commonLabels) | nindent 8 }}
      annotations: {{- include "sqsd.strings" $worker.podAnnotations | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: {{ include "sqsd.workerGracePeriod" $worker.timeout }}
      {{- include "sqsd.pod" (list $ (dict "account" $account)) | nindent 6 }}
      {{- with $worker.nodeSelector }}
      nodeSelector: {{- include "sqsd.strings" . | nindent 8 }}
      {{- end }}
      containers:
        - name: worker
          {{- include "sqsd.container" $ | nindent 10 }}
          args: {{- include "sqsd.workerArgs" (list $ $name $worker) | nindent 12 }}
          env:
            {{- with $.Values.settings.region }}
            - {name: AWS_REGION, value: {{ quote . }}}
            {{- end }}
            {{- if $worker.credentialsSecret }}
            - {name: AWS_SHARED_CREDENTIALS_FILE, value: /etc/sqsd/credentials/credentials}
            - {name: AWS_PROFILE, value: {{ include "sqsd.text" $worker.profile | quote }}}
            {{- end }}
            {{- with $worker.role }}
            - {name: AWS_ROLE_ARN, value: {{ include "sqsd.roleARN" (list $ .) | quote }}}
            - {name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /var/run/secrets/sqsd/token}
            {{- end }}
            {{- with $worker.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: worker-metrics, containerPort: 9325}
          # A worker is unready while its queue or its target is down, so a rollout with a wrong address keeps the old pods.
          readinessProbe:
            httpGet: {path: /health/ready, port: worker-metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /health/live, port: worker-metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{- toYaml $worker.resources | nindent 12 }}
          volumeMounts:
            {{- range $secrets }}
            - {name: {{ .volume }}, mountPath: /etc/sqsd/{{ .volume }}, readOnly: true}
            {{- end }}
            {{- if $worker.role }}
            - {name: sqsd-token, mountPath: /var/run/secrets/sqsd, readOnly: true}
            {{- end }}
            {{- with $worker.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- range $secrets }}
        - name: {{ .volume }}
          secret: {secretName: {{ quote .name }}, defaultMode: 0440, items: [{key: {{ .key }}, path: {{ .key }}}]}
        {{- end }}
        {{- if $worker.role }}
        - name: sqsd-token
          projected: {sources: [{serviceAccountToken: {audience: sqsd, path: token}}]}
        {{- end }}
        {{- with $worker.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
{{- if and $workers .Values.serviceMonitor.enabled }}
---
# Headless Service for Prometheus, which must also find a worker that is not ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-workers
  {{- include "sqsd.metadata" (list .) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "sqsd.workerSelector" . }}
  ports:
    - {name: worker-metrics, port: 9325, targetPort: worker-metrics}
{{- end }}
{{- if and $workers .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}-workers
  {{- include "sqsd.metadata" (list .) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "sqsd.workerSelector" . }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 9325}]
      {{- with .Values.networkPolicy.metrics }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
