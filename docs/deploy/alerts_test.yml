# Input for "promtool test rules": ten healthy minutes, then every alert condition holds.
rule_files: [alerts.yml]
evaluation_interval: 5s
tests:
  - interval: 5s
    input_series:
      - {series: 'up{job="sqsd", instance="a"}', values: 1x119 0x600}
      - {series: 'up{job="other", instance="a"}', values: 1x119 0x600}
      - {series: 'sqsd_log_lines_dropped_total{instance="b", kind="audit"}', values: 0x119 7x600}
      - {series: 'sqsd_shards{job="sqsd", instance="b"}', values: 2x720}
      - {series: 'sqsd_shard_has_leader{job="sqsd", instance="b", shard="0"}', values: 1x119 0x600}
      - {series: 'sqsd_shard_has_leader{job="sqsd", instance="a", shard="1"}', values: 1x119 stale}
      - {series: 'sqsd_shard_awaits_import{instance="b", shard="3"}', values: 0x119 1x600}
      - {series: 'sqsd_shard_deliveries_total{instance="b", shard="3", outcome="dropped"}', values: 2x119 3x600}
      - {series: 'sqsd_shard_deliveries_stalled_seconds{instance="b", shard="3"}', values: 1x119 90x600}
      - {series: 'sqsd_shard_voters{instance="b", shard="3"}', values: 3x119 2x600}
      - {series: 'sqsd_shard_voters{instance="b", shard="4"}', values: 3x119 1x600}
      - {series: 'sqsd_nodes_missing{instance="b"}', values: 0x119 2x600}
      - {series: 'sqsd_shard_voters{instance="single", shard="0"}', values: 1x720}
      - {series: 'sqsd_nodes_missing{instance="single"}', values: 0x720}
      - {series: 'sqsd_clock_skew_seconds{instance="b"}', values: 0x119 -0.3x600}
      - {series: 'sqsd_log_sync_seconds_bucket{instance="b", le="0.1"}', values: 0+50x119 5950x600}
      - {series: 'sqsd_log_sync_seconds_bucket{instance="b", le="1"}', values: 0+50x720}
      - {series: 'sqsd_log_sync_seconds_bucket{instance="b", le="+Inf"}', values: 0+50x720}
      - {series: 'sqsd_node_slow{instance="b", node_id="3", cause="disk"}', values: _x120 1x600}
      - {series: 'sqsd_node_slow{instance="c", node_id="3", cause="disk"}', values: _x120 1x600}
      - {series: 'sqsd_disk_stall_seconds{instance="b"}', values: 0x119 2+5x600}
      - {series: 'sqsd_disk_stall_seconds{instance="c"}', values: 0x100 2 0x619}
      - {series: 'sqsd_disk_short{instance="b"}', values: 0x119 1x600}
      - {series: 'sqsd_disk_short{instance="c"}', values: 0x720}
      - {series: 'sqsd_disk_free_bytes{instance="c"}', values: 90e9x119 90e9-50e6x600}
      - {series: 'sqsd_disk_reserve_bytes{instance="c"}', values: 1e9x720}
      - {series: 'sqsd_connections_full_total{instance="b"}', values: 0x119 1+1x600}
      - {series: 'sqsd_listener_errors_total{instance="b", listener="peer"}', values: 0x119 1x600}
      - {series: 'sqsd_certificate_expires_seconds{instance="b"}', values: 2e6x119 1e6x600}
      - {series: 'sqsd_requests_total{instance="b", action="SendMessage", code="OK"}', values: 0+500x720}
      - {series: 'sqsd_requests_total{instance="b", action="SendMessage", code="ServiceUnavailable"}', values: 3x119 500+500x600}
      - {series: 'sqsd_requests_total{instance="b", action="SendMessage", code="AccessDenied"}', values: 0x119 3x600}
      - {series: 'sqsd_encryption_keys_missing{instance="b"}', values: 0x119 1x600}
      - {series: 'sqsd_messages_set_aside{instance="b"}', values: 0x119 1x600}
      - {series: 'sqsd_queues_left_out{instance="b"}', values: 0x119 1x600}
      - {series: 'sqsd_queue_oldest_message_age_seconds{instance="b", queue="jobs"}', values: 0x119 4000x600}
      - {series: 'sqsd_queue_messages{instance="b", queue="jobs", state="visible"}', values: 0x119 5x600}
      - {series: 'sqsd_queue_messages{instance="b", queue="jobs", state="in_flight"}', values: 0x119 110000x600}
      - {series: 'sqsd_queue_received_total{instance="b", queue="jobs"}', values: 0+1x119 120x600}
      - {series: 'sqsd_queue_empty_receives_total{instance="b", queue="jobs"}', values: 0x720}
      # Node b rejects requests, after a harmless burst. Node c makes them wait, at first only briefly.
      - {series: 'sqsd_flow_rejections_total{instance="b"}', values: 0x109 50x9 51+1x600}
      - {series: 'sqsd_flow_waits_total{instance="c"}', values: 0+100x720}
      - {series: 'sqsd_flow_wait_seconds_total{instance="c"}', values: 0+10x119 1400+200x600}
      # Node b becomes the leader. Only "jobs" and "new" get dead letters after that.
      - {series: 'sqsd_queue_dead_lettered_total{instance="a", queue="jobs"}', values: 5x119}
      - {series: 'sqsd_queue_dead_lettered_total{instance="b", queue="jobs"}', values: _x121 6x600}
      - {series: 'sqsd_queue_dead_lettered_total{instance="a", queue="quiet"}', values: 5x119}
      - {series: 'sqsd_queue_dead_lettered_total{instance="b", queue="quiet"}', values: _x121 5x600}
      - {series: 'sqsd_queue_dead_lettered_total{instance="b", queue="new"}', values: _x121 1x600}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 595s
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 630s
        exp_samples:
          - {labels: '{alertname="SqsdNodeDown"}', value: 1}
          - {labels: '{alertname="SqsdShardWithoutLeader"}', value: 1}
          - {labels: '{alertname="SqsdShardWithoutReplica"}', value: 1}
          - {labels: '{alertname="SqsdShardAwaitsImport"}', value: 1}
          - {labels: '{alertname="SqsdDeliveriesDropped"}', value: 1}
          - {labels: '{alertname="SqsdDeliveriesStalled"}', value: 1}
          - {labels: '{alertname="SqsdClockWrong"}', value: 1}
          - {labels: '{alertname="SqsdDiskStalled"}', value: 1}
          - {labels: '{alertname="SqsdDiskShort"}', value: 1}
          - {labels: '{alertname="SqsdConnectionsFull"}', value: 1}
          - {labels: '{alertname="SqsdAcceptErrors"}', value: 1}
          - {labels: '{alertname="SqsdLogLinesDropped"}', value: 1}
          - {labels: '{alertname="SqsdCertificateEnds"}', value: 1}
          - {labels: '{alertname="SqsdErrors"}', value: 1}
          - {labels: '{alertname="SqsdLockedOut"}', value: 1}
          - {labels: '{alertname="SqsdDeadLetters"}', value: 2}
          - {labels: '{alertname="SqsdInFlightLimit"}', value: 1}
          - {labels: '{alertname="SqsdDamage"}', value: 1}
          - {labels: '{alertname="SqsdEncryptionKeyMissing"}', value: 1}
      # Alerts that fire only when the condition persists.
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname=~"Sqsd(Votes|Slow|DiskSoon|Old|Nobody|Queues|Overloaded).*"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="SqsdVotesMissing"}', value: 2}
          - {labels: '{alertname="SqsdSlowNode"}', value: 1}
          - {labels: '{alertname="SqsdSlowDisk"}', value: 1}
          - {labels: '{alertname="SqsdDiskSoonFull"}', value: 1}
          - {labels: '{alertname="SqsdOldMessages"}', value: 1}
          - {labels: '{alertname="SqsdNobodyReceives"}', value: 1}
          - {labels: '{alertname="SqsdQueuesWithoutMetrics"}', value: 1}
          - {labels: '{alertname="SqsdOverloaded"}', value: 2}
  # Two paused queues and one that is not have old messages and no consumers. Only "late" is paused and past half its retention.
  - interval: 1m
    input_series:
      - {series: 'sqsd_queue_paused{queue="early"}', values: 1x20}
      - {series: 'sqsd_queue_paused{queue="late"}', values: 1x20}
      - {series: 'sqsd_queue_paused{queue="open"}', values: 0x20}
      - {series: 'sqsd_queue_retention_seconds{queue="early"}', values: 86400x20}
      - {series: 'sqsd_queue_retention_seconds{queue="late"}', values: 86400x20}
      - {series: 'sqsd_queue_retention_seconds{queue="open"}', values: 86400x20}
      - {series: 'sqsd_queue_oldest_message_age_seconds{queue="early"}', values: 40000x20}
      - {series: 'sqsd_queue_oldest_message_age_seconds{queue="late"}', values: 50000x20}
      - {series: 'sqsd_queue_oldest_message_age_seconds{queue="open"}', values: 50000x20}
      - {series: 'sqsd_queue_messages{queue="early", state="visible"}', values: 5x20}
      - {series: 'sqsd_queue_messages{queue="late", state="visible"}', values: 5x20}
      - {series: 'sqsd_queue_messages{queue="open", state="visible"}', values: 5x20}
    promql_expr_test:
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="SqsdPausedMessagesExpire", queue="late"}', value: 1}
          - {labels: '{alertname="SqsdOldMessages", queue="open"}', value: 1}
          - {labels: '{alertname="SqsdNobodyReceives", queue="open"}', value: 1}
  # Node a misses its issuer only for ten minutes, and rejects a single expired token. Node b then loses the issuer for good.
  - interval: 1m
    input_series:
      - {series: 'sqsd_issuers_unreachable{instance="a"}', values: 1x10 0x20}
      - {series: 'sqsd_issuers_unreachable{instance="b"}', values: 0x10 1x20}
      - {series: 'sqsd_requests_total{instance="a", action="AssumeRoleWithWebIdentity", code="ExpiredTokenException"}', values: 0x7 1x23}
      - {series: 'sqsd_requests_total{instance="b", action="AssumeRoleWithWebIdentity", code="IDPCommunicationError"}', values: 0x20 1+1x10}
    promql_expr_test:
      - expr: count(max_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 20m
      - expr: count by (alertname, instance, code) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SqsdIssuerUnreachable", instance="b"}', value: 1}
          - {labels: '{alertname="SqsdTokensRejected", code="IDPCommunicationError"}', value: 1}
  # Node a differs only during a rolling change, and node b for good.
  - interval: 1m
    input_series:
      - {series: 'sqsd_settings_mismatches{instance="a"}', values: 0x5 1x6}
      - {series: 'sqsd_settings_mismatches{instance="b"}', values: 2x12}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing", alertname="SqsdSettingsDiffer"})
        eval_time: 12m
        exp_samples: [{labels: '{instance="b"}', value: 1}]
  # Only node b meets another cluster.
  - interval: 1m
    input_series:
      - {series: 'sqsd_other_clusters{instance="a"}', values: 0x5}
      - {series: 'sqsd_other_clusters{instance="b"}', values: 1x5}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing", alertname="SqsdTwoClusters"})
        eval_time: 5m
        exp_samples: [{labels: "{}", value: 1}]
  # Only the topics "news" and "new" get further dead letters.
  - interval: 1m
    input_series:
      - {series: 'sqsd_queues_left_out', values: 0x12}
      - {series: 'sqsd_topic_deliveries_total{topic="news", outcome="dead_lettered"}', values: 5x9 6x2}
      - {series: 'sqsd_topic_deliveries_total{topic="new", outcome="dead_lettered"}', values: _x10 1x2}
      - {series: 'sqsd_topic_deliveries_total{topic="quiet", outcome="dead_lettered"}', values: 5x12}
      - {series: 'sqsd_topic_deliveries_total{topic="quiet", outcome="delivered"}', values: 5+9x12}
    promql_expr_test:
      - expr: count by (topic) (ALERTS{alertstate="firing", alertname="SqsdDeliveriesDeadLettered"})
        eval_time: 11m
        exp_samples: [{labels: '{topic="news"}', value: 1}, {labels: '{topic="new"}', value: 1}]
  # Only "near" approaches a limit, and only "lossy" has further expired messages.
  - interval: 1m
    input_series:
      - {series: 'sqsd_queues_left_out', values: 0x12}
      - {series: 'sqsd_queue_bytes{queue="near"}', values: 80x12}
      - {series: 'sqsd_queue_max_bytes{queue="near"}', values: 100x12}
      - {series: 'sqsd_queue_bytes{queue="far"}', values: 79x12}
      - {series: 'sqsd_queue_max_bytes{queue="far"}', values: 100x12}
      - {series: 'sqsd_queue_bytes{queue="unlimited"}', values: 1e9x12}
      - {series: 'sqsd_queue_max_bytes{queue="unlimited"}', values: 0x12}
      - {series: 'sqsd_queue_expired_total{queue="lossy"}', values: 5x9 6x2}
      - {series: 'sqsd_queue_expired_total{queue="far"}', values: 5x12}
    promql_expr_test:
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="SqsdQueueNearSizeLimit", queue="near"}', value: 1}
          - {labels: '{alertname="SqsdMessagesExpired", queue="lossy"}', value: 1}
  # "shop-" nears its quota of bytes, as two nodes report, and "ci-" its quota of queues. Neither has the other limit.
  - interval: 1m
    input_series:
      - {series: 'sqsd_quota_bytes{instance="a", prefix="shop-"}', values: 79 80}
      - {series: 'sqsd_quota_max_bytes{instance="a", prefix="shop-"}', values: 100 100}
      - {series: 'sqsd_quota_bytes{instance="b", prefix="shop-"}', values: 79 85}
      - {series: 'sqsd_quota_max_bytes{instance="b", prefix="shop-"}', values: 100 100}
      - {series: 'sqsd_quota_queues{instance="a", prefix="shop-"}', values: 500 500}
      - {series: 'sqsd_quota_bytes{instance="a", prefix="ci-"}', values: 1e9 1e9}
      - {series: 'sqsd_quota_queues{instance="a", prefix="ci-"}', values: 7 8}
      - {series: 'sqsd_quota_max_queues{instance="a", prefix="ci-"}', values: 10 10}
    promql_expr_test:
      - expr: count(ALERTS)
        eval_time: 30s
      - expr: count by (prefix, resource) (ALERTS{alertstate="firing", alertname="SqsdQuotaNearlyUsed"})
        eval_time: 1m
        exp_samples: [{labels: '{prefix="shop-", resource="bytes"}', value: 1}, {labels: '{prefix="ci-", resource="queues"}', value: 1}]
  # A low disk names the largest queues of its own cluster.
  - interval: 1m
    input_series:
      - {series: 'sqsd_disk_short{job="sqsd", instance="a"}', values: 1x2}
      - {series: 'sqsd_queue_bytes{job="sqsd-queues", queue="mail"}', values: 2000x2}
      - {series: 'sqsd_queue_bytes{job="sqsd-queues", queue="scans"}', values: 3e6x2}
      - {series: 'sqsd_queue_bytes{job="sqsd-queues", queue="empty"}', values: 0x2}
      - {series: 'sqsd_queue_bytes{job="other", queue="foreign"}', values: 1e9x2}
    alert_rule_test:
      - alertname: SqsdDiskShort
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, job: sqsd, instance: a}
            exp_annotations:
              summary: a is low on disk space; sends are rejected unless a quorum has space
              description: "The largest queues: scans (3MB) mail (2kB)"
              runbook: docs/troubleshoot/alerts.md#alerts
  # Two Helm releases have the same name and queues. Only one is in trouble, and the other neither hides nor shares its alerts.
  - interval: 30s
    input_series:
      - {series: 'up{namespace="bad", job="q", instance="q-1"}', values: 1x40}
      - {series: 'up{namespace="good", job="q", instance="q-1"}', values: 1x40}
      - {series: 'sqsd_shards{namespace="bad", job="q", instance="q-1"}', values: 2x40}
      - {series: 'sqsd_shards{namespace="good", job="q", instance="q-1"}', values: 2x40}
      - {series: 'sqsd_shard_has_leader{namespace="bad", job="q", instance="q-1", shard="0"}', values: 1x40}
      - {series: 'sqsd_shard_has_leader{namespace="good", job="q", instance="q-1", shard="0"}', values: 1x40}
      - {series: 'sqsd_shard_has_leader{namespace="good", job="q", instance="q-1", shard="1"}', values: 1x40}
      - {series: 'sqsd_node_unreachable{namespace="bad", job="q", instance="q-1", node_id="3"}', values: 1x40}
      - {series: 'sqsd_node_unreachable{namespace="good", job="q", instance="q-1", node_id="3"}', values: 1x40}
      - {series: 'sqsd_node_unreachable{namespace="bad", job="q", instance="q-2", node_id="3"}', values: 1x40}
      - {series: 'sqsd_node_unreachable{namespace="good", job="q", instance="q-2", node_id="3"}', values: 0x40}
      - {series: 'sqsd_node_unreachable{namespace="good", job="q", instance="q-3", node_id="3"}', values: 0x40}
      - {series: 'sqsd_requests_total{namespace="bad", job="q", code="OK"}', values: 0+10x40}
      - {series: 'sqsd_requests_total{namespace="good", job="q", code="OK"}', values: 0+9000x40}
      - {series: 'sqsd_requests_total{namespace="bad", job="q", code="ServiceUnavailable"}', values: 0+10x40}
      - {series: 'sqsd_requests_total{namespace="good", job="q", code="ServiceUnavailable"}', values: 0x40}
      - {series: 'sqsd_queues_left_out{namespace="bad", job="q"}', values: 0x40}
      - {series: 'sqsd_queues_left_out{namespace="good", job="q"}', values: 0x40}
      - {series: 'sqsd_queue_dead_lettered_total{namespace="bad", job="q", queue="jobs"}', values: 0+1x40}
      - {series: 'sqsd_queue_dead_lettered_total{namespace="good", job="q", queue="jobs"}', values: 900x40}
      - {series: 'sqsd_queue_messages{namespace="bad", job="q", queue="jobs", state="visible"}', values: 5x40}
      - {series: 'sqsd_queue_messages{namespace="good", job="q", queue="jobs", state="visible"}', values: 5x40}
      - {series: 'sqsd_queue_oldest_message_age_seconds{namespace="bad", job="q", queue="jobs"}', values: 4000x40}
      - {series: 'sqsd_queue_oldest_message_age_seconds{namespace="good", job="q", queue="jobs"}', values: 1x40}
      - {series: 'sqsd_queue_received_total{namespace="bad", job="q", queue="jobs"}', values: 0x40}
      - {series: 'sqsd_queue_received_total{namespace="good", job="q", queue="jobs"}', values: 0+9x40}
      - {series: 'sqsd_queue_empty_receives_total{namespace="bad", job="q", queue="jobs"}', values: 0x40}
      - {series: 'sqsd_queue_empty_receives_total{namespace="good", job="q", queue="jobs"}', values: 0x40}
      # An old and a new leader both report this queue.
      - {series: 'sqsd_queue_messages{namespace="bad", job="q", instance="q-1", queue="jobs", state="in_flight"}', values: 110000x40}
      - {series: 'sqsd_queue_messages{namespace="good", job="q", instance="q-1", queue="jobs", state="in_flight"}', values: 60000x40}
      - {series: 'sqsd_queue_messages{namespace="good", job="q", instance="q-2", queue="jobs", state="in_flight"}', values: 60000x40}
    promql_expr_test:
      - expr: count by (alertname, namespace, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="SqsdShardWithoutReplica", namespace="bad", job="q"}', value: 1}
          - {labels: '{alertname="SqsdNodeUnreachable", namespace="bad", job="q"}', value: 1}
          - {labels: '{alertname="SqsdErrors", namespace="bad", job="q"}', value: 1}
          - {labels: '{alertname="SqsdDeadLetters", namespace="bad", job="q"}', value: 1}
          - {labels: '{alertname="SqsdOldMessages", namespace="bad", job="q"}', value: 1}
          - {labels: '{alertname="SqsdNobodyReceives", namespace="bad", job="q"}', value: 1}
          - {labels: '{alertname="SqsdInFlightLimit", namespace="bad", job="q"}', value: 1}
  # A node of one release cannot be scraped, and another release loses all its pods. Another program in the job is down too.
  - interval: 1m
    input_series:
      - {series: 'up{namespace="a", job="q", instance="q-1"}', values: 1 0x5}
      - {series: 'sqsd_shards{namespace="a", job="q", instance="q-1"}', values: 8 stale}
      - {series: 'up{namespace="a", job="q", instance="shop"}', values: 1 0x5}
      - {series: 'up{namespace="b", job="q", instance="q-1"}', values: 1 stale}
      - {series: 'sqsd_shards{namespace="b", job="q", instance="q-1"}', values: 8 stale}
    promql_expr_test:
      - expr: count by (namespace, instance) (ALERTS{alertstate="firing", alertname="SqsdNodeDown"})
        eval_time: 5m
        exp_samples: [{labels: '{namespace="a", instance="q-1"}', value: 1}, {labels: '{namespace="b"}', value: 1}]
  # The target of "mail" is down only for a deployment. That of "jobs" stays down, through a short recovery and a new worker pod.
  - interval: 15s
    input_series:
      - {series: 'sqsd_worker_target_up{job="w", instance="a", queue="mail"}', values: 1x7 0x11 1x30}
      - {series: 'sqsd_worker_target_up{job="w", instance="b", queue="jobs"}', values: 1x7 0x9 1 0x3 stale}
      - {series: 'sqsd_worker_target_up{job="w", instance="c", queue="jobs"}', values: _x23 1 0x15 1x20}
    promql_expr_test:
      - expr: count(max_over_time(ALERTS{alertstate="firing", queue="mail"}[12m]))
        eval_time: 12m
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="SqsdWorkerTargetDown", queue="jobs"}', value: 1}]
      - expr: count(ALERTS)
        eval_time: 12m
