# Prometheus alerting rules. The runbook says what each alert means and what to do.
# To give a queue its own thresholds, copy a rule and select on the "queue" label.
#
# The labels "namespace", if there is one, and "job" identify a cluster. Every rule keeps both, so clusters can share a Prometheus.
# Only a shard's leader reports its queues and topics. The rules take the maximum, because two nodes may report them around a failover.
groups:
  - name: sqsd
    rules:
      # A target is watched if its job is called "sqsd", or if it has been a node within a day, because other programs may share its job.
      # In Kubernetes, a job can also lose all its targets.
      - alert: SqsdNodeDown
        expr: |
          (up == 0 and on (job) label_replace(vector(1), "job", "sqsd", "", ""))
            or (up == 0 and on (namespace, job, instance) last_over_time(sqsd_shards[1d]))
            or (group by (namespace, job) (last_over_time(sqsd_shards[1h])) unless on (namespace, job) up)
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ or $labels.instance $labels.job }} is down or cannot be scraped"
          runbook: docs/troubleshoot/alerts.md#alerts

      # A pod that cannot be scheduled is no target, so only its peers miss it. An isolated node misses everyone, and is outvoted.
      - alert: SqsdNodeUnreachable
        expr: |
          avg by (namespace, job, node_id) (sqsd_node_unreachable) >= 0.5
            unless on (namespace, job) (up == 0 and on (namespace, job, instance) last_over_time(sqsd_shards[1d]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node_id }} is unreachable for its peers; sqsd status says why"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdShardWithoutLeader
        expr: sqsd_shard_has_leader == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} has no leader on {{ $labels.instance }}; sqsd status names its queues and the nodes that are down"
          runbook: docs/troubleshoot/alerts.md#alerts

      # Only a shard's replicas report on it.
      - alert: SqsdShardWithoutReplica
        expr: >-
          max by (namespace, job) (sqsd_shards) - count by (namespace, job) (count by (namespace, job, shard) (sqsd_shard_has_leader)) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} shards have no running replica; start their nodes, or run sqsd recover if those are permanently lost"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdShardAwaitsImport
        expr: sqsd_shard_awaits_import > 0
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} was restarted empty; run sqsd import --shard {{ $labels.shard }} BACKUP"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdDeliveriesDropped
        expr: |
          max by (namespace, job, shard) (sqsd_shard_deliveries_total{outcome="dropped"})
            > max by (namespace, job, shard) (max_over_time(sqsd_shard_deliveries_total{outcome="dropped"}[1m] offset 5m))
        labels: {severity: warning}
        annotations:
          summary: "Topics in shard {{ $labels.shard }} dropped messages that a queue refused; sqsd doctor names the cause"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdDeliveriesStalled
        expr: max by (namespace, job, shard) (sqsd_shard_deliveries_stalled_seconds) > 60
        labels: {severity: warning}
        annotations:
          summary: "Messages of the topics in shard {{ $labels.shard }} are not reaching their queues"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdVotesMissing
        expr: sqsd_shard_voters == 2 or (sqsd_shard_voters == 1 and ignoring (shard) sqsd_nodes_missing > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} has only {{ $value }} voters; one failure will cost it its quorum"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdClockWrong
        expr: abs(sqsd_clock_skew_seconds) > 0.25
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "Clock skew on {{ $labels.instance }} is {{ $value }} s; check NTP on all nodes"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdSlowNode
        expr: max by (namespace, job, node_id) (max_over_time(sqsd_node_slow[1m])) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node_id }} stalls or is much slower than its peers, so it avoids leadership"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdSlowDisk
        expr: histogram_quantile(0.99, rate(sqsd_log_sync_seconds_bucket[5m])) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "p99 log sync time on {{ $labels.instance }} is {{ $value }} s"
          runbook: docs/troubleshoot/alerts.md#alerts

      # A disk that hangs completes no sync, so it adds nothing to the histogram above.
      - alert: SqsdDiskStalled
        expr: sqsd_disk_stall_seconds > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has not responded for {{ $value | humanizeDuration }}"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdDiskShort
        expr: sqsd_disk_short > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is low on disk space; sends are rejected unless a quorum has space"
          description: &largest >-
            The largest queues:
            {{- range printf "sort_desc(topk(3, max by (queue) (sqsd_queue_bytes{namespace='%s', job=~'%s(-queues)?'}) > 0))"
              $labels.namespace $labels.job | query }} {{ .Labels.queue }} ({{ .Value | humanize }}B){{ end }}
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdDiskSoonFull
        expr: predict_linear(sqsd_disk_free_bytes[1h], 4 * 3600) < sqsd_disk_reserve_bytes and sqsd_disk_short == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will be low on disk space within four hours"
          description: *largest
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdConnectionsFull
        expr: increase(sqsd_connections_full_total[1m]) > 0
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has reached --max-connections; new connections evict idle ones or wait"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdAcceptErrors
        expr: increase(sqsd_listener_errors_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot accept {{ $labels.listener }} connections, probably for lack of file descriptors"
          runbook: docs/troubleshoot/alerts.md#alerts

      # A short burst is normal, and so are short waits.
      - alert: SqsdOverloaded
        expr: |
          rate(sqsd_flow_rejections_total[1m]) > 0
            or rate(sqsd_flow_wait_seconds_total[1m]) / rate(sqsd_flow_waits_total[1m]) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded, so requests wait or are rejected; sqsd doctor names the heaviest queues"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdLogLinesDropped
        expr: increase(sqsd_log_lines_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped {{ $labels.kind }} log lines; check the program that reads its standard error"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdCertificateEnds
        expr: sqsd_certificate_expires_seconds < 14 * 86400
        labels: {severity: critical}
        annotations:
          summary: "A certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdErrors
        expr: |
          sum by (namespace, job, code) (rate(sqsd_requests_total{code=~"ServiceUnavailable|InternalFailure"}[1m]))
            / ignoring (code) group_left sum by (namespace, job) (rate(sqsd_requests_total[1m])) > 0.05
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of requests fail with {{ $labels.code }}"
          runbook: docs/troubleshoot/alerts.md#alerts

      # The threshold ignores a single mistyped key, but catches a client that keeps retrying.
      - alert: SqsdLockedOut
        expr: |
          sum by (namespace, job, code) (increase(sqsd_requests_total{
            code=~"AccessDenied|ExpiredToken|IncompleteSignature|InvalidClientTokenId|InvalidSecurity|SignatureDoesNotMatch"}[5m])) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests failed with {{ $labels.code }} in five minutes; the audit log names the callers"
          runbook: docs/troubleshoot/alerts.md#alerts

      # A client without a session can make no other request. AccessDenied counts towards SqsdLockedOut.
      - alert: SqsdTokensRejected
        expr: |
          sum by (namespace, job, code) (increase(sqsd_requests_total{
            code=~"ExpiredTokenException|IDPCommunicationError|InvalidIdentityToken"}[5m])) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} attempts to assume a role failed with {{ $labels.code }} in five minutes; the audit log says why"
          runbook: docs/troubleshoot/alerts.md#alerts

      # The stored keys keep working, so a short outage of the issuer does no harm.
      - alert: SqsdIssuerUnreachable
        expr: sqsd_issuers_unreachable > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the keys of an issuer of tokens; sqsd doctor names it"
          runbook: docs/troubleshoot/alerts.md#alerts

  - name: sqsd-queues
    rules:
      - alert: SqsdOldMessages
        expr: |
          max by (namespace, job, queue) (sqsd_queue_oldest_message_age_seconds) > 3600
            and max by (namespace, job, queue) (sqsd_queue_messages{state="visible"}) > 0
            unless max by (namespace, job, queue) (sqsd_queue_paused) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The oldest message in queue {{ $labels.queue }} is {{ $value | humanizeDuration }} old"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdNobodyReceives
        expr: |
          max by (namespace, job, queue) (sqsd_queue_messages{state="visible"}) > 0
            unless sum by (namespace, job, queue) (rate(sqsd_queue_received_total[10m]) + rate(sqsd_queue_empty_receives_total[10m])) > 0
            unless max by (namespace, job, queue) (sqsd_queue_paused) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} has {{ $value }} visible messages and no consumers"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdPausedMessagesExpire
        expr: |
          max by (namespace, job, queue) (
            (sqsd_queue_retention_seconds - sqsd_queue_oldest_message_age_seconds) < sqsd_queue_retention_seconds / 2
              and sqsd_queue_paused > 0
          )
        labels: {severity: critical}
        annotations:
          summary: "Queue {{ $labels.queue }} is paused, and its oldest message expires in {{ $value | humanizeDuration }}"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdQueueNearSizeLimit
        expr: max by (namespace, job, queue) (sqsd_queue_bytes / (sqsd_queue_max_bytes > 0)) >= 0.8
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} is at {{ $value | humanizePercentage }} of the size limit at which it rejects sends"
          runbook: docs/troubleshoot/alerts.md#alerts

      # Every node reports the quotas. A limit that is not set has no series.
      - alert: SqsdQuotaNearlyUsed
        expr: |
          label_replace(max by (namespace, job, prefix) (sqsd_quota_bytes / sqsd_quota_max_bytes), "resource", "bytes", "", "") >= 0.8
          or label_replace(max by (namespace, job, prefix) (sqsd_quota_queues / sqsd_quota_max_queues), "resource", "queues", "", "") >= 0.8
        labels: {severity: warning}
        annotations:
          summary: "Prefix {{ $labels.prefix }} uses {{ $value | humanizePercentage }} of its quota of {{ $labels.resource }}"
          runbook: docs/troubleshoot/alerts.md#alerts

      # increase() would miss dead letters during a leader change, and a new queue's first ones. The last clause waits until the job has
      # been scraped for five minutes.
      - alert: SqsdDeadLetters
        expr: |
          max by (namespace, job, queue) (sqsd_queue_dead_lettered_total) > (
            max by (namespace, job, queue) (max_over_time(sqsd_queue_dead_lettered_total[1m] offset 5m))
            or 0 * max by (namespace, job, queue) (sqsd_queue_dead_lettered_total)
          ) and on (namespace, job) sqsd_queues_left_out offset 5m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} moved messages to its dead-letter queue"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdMessagesExpired
        expr: |
          max by (namespace, job, queue) (sqsd_queue_expired_total) > (
            max by (namespace, job, queue) (max_over_time(sqsd_queue_expired_total[1m] offset 5m))
            or 0 * max by (namespace, job, queue) (sqsd_queue_expired_total)
          ) and on (namespace, job) sqsd_queues_left_out offset 5m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} deleted unprocessed messages at the end of their retention period"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdDeliveriesDeadLettered
        expr: |
          max by (namespace, job, topic) (sqsd_topic_deliveries_total{outcome="dead_lettered"}) > (
            max by (namespace, job, topic) (max_over_time(sqsd_topic_deliveries_total{outcome="dead_lettered"}[1m] offset 5m))
            or 0 * max by (namespace, job, topic) (sqsd_topic_deliveries_total)
          ) and on (namespace, job) sqsd_queues_left_out offset 5m
        labels: {severity: warning}
        annotations:
          summary: "Topic {{ $labels.topic }} sent refused messages to a subscription's dead-letter queue; sqsd doctor names the cause"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdInFlightLimit
        expr: max by (namespace, job, queue) (sqsd_queue_messages{state="in_flight"}) > 100000
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} has {{ $value }} messages in flight; receives stop at 120,000"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdQueuesWithoutMetrics
        expr: sqsd_queues_left_out > 0 or sqsd_topics_left_out > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} queues or topics on {{ $labels.instance }} have no metrics; raise --metrics-queues"
          runbook: docs/troubleshoot/alerts.md#alerts

      # Every cluster that has run for two hours needs a backup from the last 26 hours. If a node has stored over 20 backups in two days,
      # the limit is three of their mean intervals plus 15 minutes, unless the latest backup was just as old a day ago.
      - alert: SqsdBackupOverdue
        expr: |
          time() - max by (namespace, job) (max_over_time(sqsd_last_backup_timestamp_seconds[26h])) > 26 * 3600
            and max by (namespace, job) (count_over_time(sqsd_last_backup_timestamp_seconds[1d] offset 2h))
          or
          time() - max by (namespace, job) (max_over_time(sqsd_last_backup_timestamp_seconds[26h]))
            > 15 * 60 + 3 * 48 * 3600 / (max by (namespace, job) (changes(sqsd_last_backup_timestamp_seconds[48h])) > 20)
            unless max by (namespace, job) (max_over_time(sqsd_last_backup_timestamp_seconds[26h]))
              - max by (namespace, job) (max_over_time(sqsd_last_backup_timestamp_seconds[26h] offset 1d)) > 24 * 3600 - 15 * 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No node has stored a complete backup for several of the usual intervals, or for more than a day"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdSettingsDiffer
        expr: sqsd_settings_mismatches > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The settings or encryption keys of {{ $labels.instance }} differ from the cluster's; sqsd doctor names them"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdEncryptionKeyMissing
        expr: sqsd_encryption_keys_missing > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lacks an encryption key that stored messages need; sqsd doctor names it"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdTwoClusters
        expr: sqsd_other_clusters > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} meets another cluster at an address of its own; run sqsd doctor"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdDivergence
        expr: sqsd_diverged_replicas > 0
        labels: {severity: critical}
        annotations:
          summary: "A replica on {{ $labels.instance }} differed from the others, and may have served wrong results"
          runbook: docs/troubleshoot/alerts.md#alerts

      - alert: SqsdDamage
        expr: sqsd_messages_set_aside > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} dropped at least {{ $value }} messages to repair data corruption; its log names the queues"
          runbook: docs/troubleshoot/alerts.md#alerts

  - name: sqsd-workers
    rules:
      # The replicas of a worker share one alert, which outlasts their restarts. The average ignores a short recovery.
      - alert: SqsdWorkerTargetDown
        expr: min by (namespace, job, queue) (avg_over_time(sqsd_worker_target_up[2m])) < 0.5
        for: 4m
        labels: {severity: warning}
        annotations:
          summary: "A worker of queue {{ $labels.queue }} holds back messages because its target is down; its log has the reason"
          runbook: docs/troubleshoot/alerts.md#alerts
