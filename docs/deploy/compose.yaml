# Single-node server: docker compose -f docs/deploy/compose.yaml up
# SQS and SNS endpoint: http://127.0.0.1:9324. Console: http://127.0.0.1:9320.
name: sqsd
services:
  sqsd:
    build: ../..
    image: sqsd
    ports: ["127.0.0.1:9324:9324", "127.0.0.1:9320:9320"]
    volumes: ["data:/data"]
    restart: unless-stopped
    stop_grace_period: 30s
volumes:
  data:
