# Scrapes three nodes. Prometheus must be able to reach each node's --admin-listen address.
global:
  # Short intervals let the urgent alerts fire within 30 seconds.
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: sqsd
    # For nodes with --tls-cert:
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/ca.crt}
    static_configs:
      - targets: ["node1:9320", "node2:9320", "node3:9320"]
  - job_name: sqsd-queues
    metrics_path: /metrics/queues
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/ca.crt}
    static_configs:
      - targets: ["node1:9320", "node2:9320", "node3:9320"]
  # Workers with --metrics-listen. In the job "sqsd", the alerts would take them for nodes.
  # - job_name: sqsd-workers
  #   static_configs:
  #     - targets: ["app1:9326"]
