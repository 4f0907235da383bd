# Envoy in front of three nodes. Enter your node addresses. See "Other proxies" in docs/operate/load-balancing.md.
# Run: envoy -c envoy.yaml
# By default, Envoy would end long polls after 15 seconds, allow 1,024 at a time, and forward the client's own proxy headers.
static_resources:
  listeners:
    - address:
        socket_address: {address: 0.0.0.0, port_value: 9324}
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: sqsd
                use_remote_address: true
                route_config:
                  request_headers_to_remove: [x-forwarded-host]
                  virtual_hosts:
                    - name: sqsd
                      domains: ["*"]
                      routes:
                        - match: {prefix: /}
                          route:
                            cluster: sqsd
                            timeout: 60s
                            retry_policy: {retry_on: connect-failure, num_retries: 2}
                http_filters:
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  clusters:
    - name: sqsd
      connect_timeout: 2s
      circuit_breakers:
        thresholds:
          - {max_connections: 10000, max_pending_requests: 10000, max_requests: 10000, max_retries: 10000}
      health_checks:
        - http_health_check: {path: /health/ready}
          interval: 3s
          no_traffic_interval: 3s
          timeout: 2s
          unhealthy_threshold: 2
          healthy_threshold: 1
      load_assignment:
        cluster_name: sqsd
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: 192.0.2.1, port_value: 9324}}}
              - endpoint: {address: {socket_address: {address: 192.0.2.2, port_value: 9324}}}
              - endpoint: {address: {socket_address: {address: 192.0.2.3, port_value: 9324}}}
