{{- include "sqsd.defaults" . }}
{{- /* If a removed value were ignored, the nodes would start without encryption. */}}
{{- if .Values.sealSecret }}
{{- fail "sealSecret was removed: set encryptionSecret instead. The Secret's key changes from seal.keys to encryption.keys." }}
{{- else if index .Values.settings "seal-keys" }}
{{- fail "settings.seal-keys was removed: rename it to settings.encryption-keys." }}
{{- end }}
{{- $domain := printf "%s-nodes.%s.svc:7001" .Release.Name .Release.Namespace }}
{{- $addresses := list }}
{{- $peers := list }}
{{- range $i := until (int .Values.nodes) }}
{{- $address := printf "%s-%d.%s" $.Release.Name (add1 $i) $domain }}
{{- $addresses = append $addresses $address }}
{{- $peers = append $peers (printf "%d=%s" (add1 $i) $address) }}
{{- end }}
{{- $ownPods := dict "matchLabels" (include "sqsd.selector" . | fromYaml) }}
{{- $scheme := ternary "HTTPS" "HTTP" (not (empty .Values.tlsSecret)) }}
{{- $secrets := dict }}
{{- range $name, $secret := dict "keys" .Values.credentialsSecret "peers" .Values.peerCertsSecret "queues" .Values.queuesSecret
  "encryption" .Values.encryptionSecret "tls" .Values.tlsSecret }}
{{- if $secret }}{{ $_ := set $secrets $name $secret }}{{ end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  {{- include "sqsd.metadata" (list .) | nindent 2 }}
spec:
  # Of these fields, only replicas and the template can change in an upgrade.
  replicas: {{ add .Values.nodes .Values.more }}
  ordinals: {start: 1}
  serviceName: {{ .Release.Name }}-nodes
  # No node is ready without a quorum, so OrderedReady would block on the first pod. With Parallel, an upgrade restarts the last pod even
  # while another is down (kubernetes/kubernetes#96218). See "Upgrade" in docs/operate/kubernetes.md.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "sqsd.selector" . }}
  template:
    metadata:
      labels: {{- include "sqsd.labels" (list . .Values.podLabels) | nindent 8 }}
      annotations: {{- include "sqsd.strings" .Values.podAnnotations | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: 30
      {{- include "sqsd.pod" (list . (dict "mountsToken" (kindIs "map" .Values.roles))) | nindent 6 }}
      affinity: {{- include "sqsd.affinity" . | nindent 8 }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ merge (dict) . (dict "labelSelector" (.labelSelector | default $ownPods)) | toYaml | nindent 10 | trim }}
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- include "sqsd.strings" . | nindent 8 }}
      {{- end }}
      {{- with .Values.initContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: sqsd
          {{- include "sqsd.container" . | nindent 10 }}
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # Kubernetes 1.35 and later copy this label from the node. If it is missing, the value is empty and sqsd ignores it.
            - name: SQSD_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - name: SQSD_MACHINE
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            {{- /* Where everyone can list the queues anyway, the port reveals nothing more. */}}
            {{- $public := and .Values.openAccess (not (or .Values.credentialsSecret .Values.settings.access .Values.networkPolicy.enabled)) }}
            {{- if or $public .Values.serviceMonitor.enabled }}
            # Serves /metrics together with the series of /metrics/queues, and nothing else. The admin endpoint stays on loopback.
            - {name: SQSD_METRICS_LISTEN, value: "0.0.0.0:9325"}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          args:
            # Pods listed in --peers bootstrap the cluster, unless it exists. All others join it. The Service covers the added pods.
            - --peers={{ join "," $peers }}
            - --join={{ join "," $addresses }},{{ $domain }}
            - --peer-address=$(POD).{{ $domain }}
            - --peer-listen=0.0.0.0:7001
            - --shards={{ .Values.shards }}
            {{- if .Values.credentialsSecret }}
            - --credentials=/etc/sqsd/keys/keys.ini
            {{- else if .Values.openAccess }}
            - --open-access
            {{- else if not .Values.settings.access }}
            {{- fail "Client authentication is not configured: set credentialsSecret, settings.access=enforce or openAccess=true." }}
            {{- end }}
            {{- if .Values.peerCertsSecret }}
            - --peer-certs=/etc/sqsd/peers
            {{- else if .Values.insecurePeers }}
            - --insecure-peers
            {{- else }}
            {{- fail "Peer authentication is not configured: set peerCertsSecret or insecurePeers=true." }}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - --tls-cert=/etc/sqsd/tls/tls.crt
            - --tls-key=/etc/sqsd/tls/tls.key
            {{- end }}
            {{- if .Values.encryptionSecret }}
            - --encryption-keys=/etc/sqsd/encryption/encryption.keys
            {{- end }}
            {{- if .Values.queuesSecret }}
            - --queues=/etc/sqsd/queues/queues.yaml
            {{- end }}
            {{- range $name, $value := .Values.settings }}
            {{- /* Null and an empty string, list or map keep the default. */}}
            {{- if include "sqsd.items" (list $value) }}
            - {{ include "sqsd.flag" (list $name $value) }}
            {{- end }}
            {{- end }}
          ports:
            - {name: sqs, containerPort: 9324}
            - {name: peers, containerPort: 7001}
            - {name: metrics, containerPort: 9325}
          # A restarted node is live but unready until it has caught up, so a rollout waits for it.
          readinessProbe:
            httpGet: {path: /health/ready, port: sqs, scheme: {{ $scheme }}}
            periodSeconds: 3
            timeoutSeconds: 3 # removing a busy node would overload the others
          livenessProbe:
            httpGet: {path: /health/live, port: sqs, scheme: {{ $scheme }}}
            initialDelaySeconds: 60
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- range $name, $secret := $secrets }}
            - {name: {{ $name }}, mountPath: /etc/sqsd/{{ $name }}, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or $secrets .Values.extraVolumes }}
      volumes:
        {{- range $name, $secret := $secrets }}
        - name: {{ $name }}
          secret: {secretName: {{ include "sqsd.text" $secret | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ include "sqsd.text" . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ include "sqsd.text" .Values.storage.size }}}
