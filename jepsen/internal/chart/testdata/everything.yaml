# Enables every object, and gives the values other than their defaults.
image: registry.example.org/sqsd:1
pullPolicy: Always
imagePullSecrets: [{name: registry}]
nodes: 5
more: 2
shards: 16
credentialsSecret: keys
peerCertsSecret: peers
tlsSecret: web
encryptionSecret: encryption
queuesSecret: queues
storage: {size: 1Ti, class: fast}
backup:
  claim: backups
  pod: 7
  incremental: {enabled: true, schedule: "*/5 * * * *", keep: 12, keepHourly: 0}
  resources: {limits: {memory: 256Mi}}
restore: {claim: older-backups}
resources: {limits: {memory: 4Gi}}
settings: {log-format: json}
service: {type: LoadBalancer, annotations: {example.org/internal: true}}
commonLabels: {team: queues, cost-center: 4711, app.kubernetes.io/instance: ignored}
podLabels: {tier: data}
podAnnotations: {prometheus.io/port: 9325}
onePodPerMachine: true
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: ssd, operator: Exists}]}]
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack, labelSelector: {matchLabels: {app: database}}}]
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}
  - {maxSkew: 2, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {tier: data}}}
nodeSelector: {pool: 1}
tolerations: [{key: dedicated, operator: Exists}]
priorityClassName: high
extraEnv: [{name: GOMAXPROCS, value: "4"}]
extraVolumes: [{name: policies, configMap: {name: policies}}]
extraVolumeMounts: [{name: policies, mountPath: /policies}]
initContainers: [{name: proxy, image: proxy, restartPolicy: Always}]
serviceAccount: {create: true, annotations: {example.org/role: queues}}
podSecurityContext: {supplementalGroups: [5]}
containerSecurityContext: {readOnlyRootFilesystem: false}
platformAssignsUser: true
networkPolicy:
  enabled: true
  clients: [{podSelector: {matchLabels: {app: shop}}}]
  metrics: [{namespaceSelector: {matchLabels: {team: monitoring}}}]
  extraIngress: [{ports: [{port: 9320}]}]
serviceMonitor: {enabled: true, labels: {release: prometheus}, interval: 15s}
prometheusRule: {enabled: true, labels: {release: prometheus}, disabled: [SqsdOldMessages]}
dashboard: {enabled: true, annotations: {grafana_folder: Queues}}
roles:
  shop: {serviceAccounts: [shop/checkout], policies: [producer], session: 2h, acceptPolicies: true}
workerDefaults: {caSecret: web, settings: {log-format: json}}
workers:
  jobs:
    queue: Jobs.fifo
    url: http://shop:8000/jobs
    replicas: 3
    timeout: 1h30m
    settings: {concurrency: 8, success-status: [200-299, 404], retry-after: null}
    headers: {X-Tenant: 4711, X-Removed: null}
    headersSecret: jobs-headers
    credentialsSecret: jobs-key
    profile: shop
    resources: {limits: {memory: 256Mi}}
    podLabels: {app: jobs, app.kubernetes.io/instance: sqsd}
    podAnnotations: {prometheus.io/scrape: false}
    nodeSelector: {pool: 2}
    extraEnv: [{name: SSL_CERT_FILE, value: /trust/ca.crt}]
    extraVolumes: [{name: trust, configMap: {name: trust}}]
    extraVolumeMounts: [{name: trust, mountPath: /trust}]
  reports: {url: "http://shop:8000/reports", role: shop}
  mail: {lambda: "http://mail:8080", credentialsSecret: mail-key, endpoint: "https://sqs.example.org", settings: {log-format: text}}
