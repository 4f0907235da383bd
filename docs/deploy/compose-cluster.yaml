# Three nodes: docker compose -f docs/deploy/compose-cluster.yaml up
# SQS and SNS endpoints: http://127.0.0.1:9324, :9325 and :9326. Console: http://127.0.0.1:9320.
name: sqsd-cluster
x-node: &node
  build: ../..
  image: sqsd
  restart: unless-stopped
  stop_grace_period: 30s
x-settings: &settings
  SQSD_PEERS: 1=node1:7001,2=node2:7001,3=node3:7001
  SQSD_INSECURE_PEERS: "true" # the Compose network is private to these containers
  SQSD_OPEN_ACCESS: "true"
  SQSD_ADMIN_LISTEN: 0.0.0.0:9320
services:
  node1:
    <<: *node
    command: ["--id", "1"]
    environment: *settings
    ports: ["127.0.0.1:9324:9324", "127.0.0.1:9320:9320"]
    volumes: ["data1:/data"]
  node2:
    <<: *node
    command: ["--id", "2"]
    environment: *settings
    ports: ["127.0.0.1:9325:9324"]
    volumes: ["data2:/data"]
  node3:
    <<: *node
    command: ["--id", "3"]
    environment: *settings
    ports: ["127.0.0.1:9326:9324"]
    volumes: ["data3:/data"]
volumes:
  data1:
  data2:
  data3:
