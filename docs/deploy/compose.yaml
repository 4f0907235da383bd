# Single-node server: docker compose -f docs/deploy/compose.yaml up
# SQS and SNS endpoint: http://127.0.0.1:9324. Console: http://127.0.0.1:9320.
name: sqsd
services:
  sqsd:
    build: ../..
    image: sqsd
    environment:
      SQSD_OPEN_ACCESS: "true" # no authentication; replace it with SQSD_ACCESS: enforce before you publish the ports beyond 127.0.0.1
    ports: ["127.0.0.1:9324:9324", "127.0.0.1:9320:9320"]
    volumes: ["data:/data"]
    restart: unless-stopped
    stop_grace_period: 30s
volumes:
  data:
