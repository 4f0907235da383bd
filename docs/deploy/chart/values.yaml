# docs/operate/kubernetes.md has the procedures. Give each new value an entry in values.schema.json, which rejects unknown keys.

# The image with its tag or digest, built from the repository's Dockerfile.
image: sqsd
pullPolicy: IfNotPresent
# Secrets for a private registry, as in [{name: registry}].
imagePullSecrets: [] # a worker with a role has its own service account, and so lacks the pull secrets of the shared one

# Number of bootstrap members: 1, 3 or 5. Never change it after the install; use `more`.
nodes: 3
# Number of additional nodes. Before lowering it, remove the last nodes: see "Scale" in docs/operate/kubernetes.md.
more: 0
# Initial shard count. Never change it after the install; use `sqsd shards`.
shards: 8

# Client authentication. Choose one:
# - credentialsSecret: a Secret whose key `keys.ini` holds access keys in AWS's shared credentials format.
# - openAccess: no authentication for any client that can reach the Service.
# - settings.access: enforce, then create users: kubectl exec sqsd-1 -- /sqsd user add shop
credentialsSecret: ""
openAccess: false

# Roles for service accounts, by name: see "Roles" in docs/operate/kubernetes.md. A role that you remove here loses its access. Even an empty
# map mounts the nodes' service account token, so there is no default.
# roles:
#   shop:
#     serviceAccounts: [shop/checkout] # NAMESPACE/NAME, with * and ?
#     policies: [producer] # names of built-in policies, and policy documents
#     session: 1h
#     acceptPolicies: false # create the role although queue or topic policies already name it

# Peer authentication. Choose one:
# - peerCertsSecret: a Secret with `ca.crt`, `tls.crt` and `tls.key` for mutual TLS, from `sqsd cert node` or cert-manager.
# - insecurePeers: no TLS. Whoever reaches port 7001 has full access, so with client authentication the chart installs the nodes'
#   networkPolicy. Your network plugin must enforce it.
peerCertsSecret: ""
insecurePeers: false

# HTTPS: a Secret with `tls.crt` and `tls.key`, valid for the host names that clients use.
tlsSecret: ""

# Encryption at rest: a Secret whose key `encryption.keys` is the file for --encryption-keys. See docs/operate/encryption.md.
encryptionSecret: ""

# Queues and topics to create at startup: a Secret whose key `queues.yaml` is the file for --queues. See docs/use/queue-files.md.
queuesSecret: ""

# Each node's volume. Kubernetes rejects a change after the install: see "Resize the disks" in docs/operate/kubernetes.md.
storage:
  size: 10Gi
  class: "" # empty selects the default storage class

# Scheduled backups. See "Scheduled backups" in docs/operate/backup.md.
backup:
  claim: "" # an existing PersistentVolumeClaim for the files, which the machine of `pod` can mount; empty disables backups
  schedule: "0 * * * *"
  keep: 48 # the number of files
  incremental: # recommended: restore points that add only what is new, instead of the full files above
    enabled: false
    schedule: "* * * * *"
    keep: 60 # the number of the newest points
    keepHourly: 48 # the number of hours whose last point stays
  pod: 1 # the number of the pod that reads the cluster, and through which roles are applied
  resources: # also for the pods that restore and that apply roles
    requests: {cpu: 100m, memory: 64Mi}

restore:
  # A PersistentVolumeClaim with backups. It starts a pod that has them in /backups and reaches the cluster: see "Restore" in
  # docs/operate/kubernetes.md. While this equals backup.claim, the schedule is suspended, so that no new backup displaces an old one.
  claim: ""

# A quarter of the memory limit becomes the budget for requests, unless settings.memory-budget is set. See "Memory" in docs/operate/sizing.md.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 1Gi}

# Other settings from `sqsd --help`, without the leading dashes. Quote a value that starts with 0, or YAML reads it as octal.
# Lists and maps work too, as in `web-origins: [a, b]` and `queues-param: {Env: prod}`.
# `leader-zone: [eu-west-1a, eu-west-1b]` keeps the leaders in those zones; see "Leader zones" in docs/operate/scaling.md.
settings: {}

# Deployments of `sqsd worker`, by name; see docs/reference/worker.md. Each has the keys of workerDefaults, and null removes one. They are unready
# while their queue or target is down, which `helm upgrade --wait` reports as a failure.
#   jobs: {url: "http://shop:8000/jobs", replicas: 2, credentialsSecret: jobs-key, settings: {concurrency: 8}}
# Two more keys default to the worker's name: `queue`, and `profile`, which selects the key in credentialsSecret.
# Without `replicas`, a worker starts with one pod, and upgrades leave the number to an autoscaler.
workers: {}
workerDefaults:
  # The target. Choose one:
  url: ""
  lambda: ""
  timeout: 180s # of a call; the grace period of the pods is 90 seconds longer
  # Other flags from `sqsd worker --help`, without the leading dashes, as in {success-status: 200-299, log-format: json}.
  settings: {}
  headers: {} # that are no secrets, as in {X-Tenant: shop}
  headersSecret: "" # a Secret whose key `headers` is the file for --header-file
  credentialsSecret: "" # a Secret whose key `credentials` is the output of `sqsd key create`
  role: "" # instead of credentialsSecret: one of `roles`, which then trusts a service account that only this worker has
  caSecret: "" # a Secret whose key `ca.crt` verifies the certificate in tlsSecret; its other keys are not mounted
  endpoint: "" # empty selects the release's Service; with tlsSecret, the certificate must be valid for this host
  resources: # a worker's own value replaces this one
    requests: {cpu: 100m, memory: 64Mi}
  # As for the nodes. Workers also get podLabels, tolerations, priorityClassName and the other values for all pods.
  podLabels: {}
  podAnnotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "9325"
  nodeSelector: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# The Service for clients.
service:
  type: ClusterIP
  annotations: {}

# Labels for all objects and pods, but not for the nodes' volumes, whose template is immutable.
commonLabels: {}
# Labels for all pods.
podLabels: {}
# Annotations for the nodes' pods. For per-queue metrics, scrape port 9325 over plain HTTP; see "Monitor" in docs/operate/kubernetes.md.
podAnnotations: # with tlsSecret and port 9324, add prometheus.io/scheme: https
  prometheus.io/scrape: "true"
  prometheus.io/port: "9324"

# Recommended: never run two nodes on one machine. Otherwise a drain can move a quorum onto one machine, where it stays. A pod without a
# free machine is Pending, and the disruption budget blocks the next drain until it runs again.
onePodPerMachine: false
# Affinity of the nodes' pods. They prefer different zones, unless this has a preferred podAntiAffinity of its own.
affinity: {}
# A constraint without a labelSelector applies to the nodes' pods.
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}
# As in a pod's spec. The backup and restore pods follow a node's pod, with the same tolerations and priority.
nodeSelector: {}
tolerations: []
priorityClassName: ""

# Lets drains evict only one node at a time.
podDisruptionBudget:
  enabled: true

# Additions to the nodes' pods, as in a pod's spec. An init container with `restartPolicy: Always` is a sidecar.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []

# The account of all pods, except workers with a role. It needs no permissions. Its token is mounted only in the nodes and only with `roles`,
# to fetch the cluster's public keys.
serviceAccount:
  create: false
  name: "" # empty selects the release's name with `create`, and otherwise the namespace's default account
  annotations: {}

# For all pods; the defaults meet the "restricted" Pod Security Standard. You can override and add fields, but null does not remove one.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
# For OpenShift: omits runAsUser and fsGroup, so that the platform assigns them.
platformAssignsUser: false

# Restricts incoming connections. Only the release's nodes reach the peer port. The lists are `from` entries of a NetworkPolicy, as in
# [{namespaceSelector: {matchLabels: {team: shop}}}]; an empty list admits everyone.
networkPolicy:
  enabled: false # the nodes always have the policy if insecurePeers is combined with client authentication
  clients: [] # port 9324; the release's workers are always admitted
  metrics: [] # port 9325, which needs no credentials and reveals the names and sizes of queues
  extraIngress: [] # further rules

# Objects for the Prometheus Operator. Their labels must match the selectors of your Prometheus.
serviceMonitor:
  enabled: false # also opens port 9325 if it is closed, which restarts the nodes; see networkPolicy.metrics
  labels: {}
  interval: 5s # lets the urgent alerts fire within 30 seconds; the rules need 15s or less
prometheusRule: # docs/deploy/alerts.yml, limited to this release; needs serviceMonitor
  enabled: false
  labels: {}
  disabled: [] # names of alerts to omit

# docs/deploy/grafana.json as a ConfigMap, for Grafana's dashboard sidecar. One dashboard serves all releases.
dashboard:
  enabled: false
  labels: {grafana_dashboard: "1"}
  annotations: {}
