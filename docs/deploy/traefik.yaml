# Traefik in front of three nodes. Enter your node addresses. See "Other proxies" in docs/operate/load-balancing.md.
# Run: traefik --entryPoints.sqs.address=:9324 --providers.file.filename=traefik.yaml
# Traefik keeps Host and sets the forwarded headers by default. Leave forwardedHeaders.insecure off.
http:
  routers:
    sqsd: {entryPoints: [sqs], rule: "PathPrefix(`/`)", middlewares: [sqsd-retry], service: sqsd}
  middlewares:
    sqsd-retry:
      retry: {attempts: 3}
  serversTransports:
    sqsd:
      forwardingTimeouts: {dialTimeout: 2s}
  services:
    sqsd:
      loadBalancer:
        serversTransport: sqsd
        healthCheck: {path: /health/ready, interval: 3s, timeout: 2s}
        servers:
          - url: http://192.0.2.1:9324
          - url: http://192.0.2.2:9324
          - url: http://192.0.2.3:9324
