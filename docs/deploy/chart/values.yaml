image: sqsd
pullPolicy: IfNotPresent

# Number of bootstrap members: 1, 3 or 5. Never change it after the install; use `more`.
nodes: 3
# Number of additional nodes. Before lowering it, remove the nodes with `sqsd members remove`.
more: 0
# Initial shard count. Never change it after the install; use `sqsd shards`.
shards: 8

# Client authentication. Choose one:
# - credentialsSecret: a Secret whose key `keys.ini` holds access keys in AWS's shared credentials format.
# - openAccess: no authentication for any client that can reach the Service.
# - settings.access: enforce, then create users: kubectl exec sqsd-1 -- /sqsd user add shop
credentialsSecret: ""
openAccess: false

# Peer authentication. Choose one:
# - peerCertsSecret: a Secret with `ca.crt`, `tls.crt` and `tls.key` for mutual TLS, from `sqsd cert node` or cert-manager.
# - insecurePeers: no TLS. Safe only if nothing but the nodes can reach port 7001.
peerCertsSecret: ""
insecurePeers: false

# HTTPS: a Secret with `tls.crt` and `tls.key`, valid for the host names that clients use.
tlsSecret: ""

# Encryption at rest: a Secret whose key `encryption.keys` is the file for --encryption-keys. See docs/security.md.
encryptionSecret: ""
# The older name of encryptionSecret. Its key is `seal.keys`.
sealSecret: ""

# Queues and topics to create at startup: a Secret whose key `queues.yaml` is the file for --queues. See docs/queue-files.md.
queuesSecret: ""

storage:
  size: 10Gi
  class: "" # empty selects the default storage class

# Scheduled backups. See "Scheduled backups" in docs/backup.md.
backup:
  claim: "" # an existing PersistentVolumeClaim for the files; empty disables backups
  schedule: "0 * * * *"
  keep: 48
  incremental: # recommended: restore points that add only what is new, instead of the full files above
    enabled: false
    schedule: "* * * * *"
    keep: 60
    keepHourly: 48
  pod: 1 # the number of the pod that reads the cluster
  resources:
    requests: {cpu: 100m, memory: 64Mi}

# A quarter of the memory limit becomes the budget for requests, unless settings.memory-budget is set. See "Memory" in docs/sizing.md.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 1Gi}

# Other settings from `sqsd --help`, without the leading dashes. Quote a value that starts with 0, or YAML reads it as octal.
# Lists and maps work too, as in `web-origins: [a, b]` and `queues-param: {Env: prod}`.
settings: {}

service:
  type: ClusterIP
  annotations: {}
podAnnotations: # with tlsSecret, add prometheus.io/scheme: https
  prometheus.io/scrape: "true"
  prometheus.io/port: "9324"
nodeSelector: {}
tolerations: []
