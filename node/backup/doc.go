// Package backup implements the backup file format: queues and messages as text that any cluster can import.
//
// A backup is a sequence of JSON lines. Each line is an object whose single key gives the record type:
//
//	{"archive": {"format": 3, "id": "9f…", "made": "2026-…", "account": "000000000000", "region": "us-east-1"}}
//	{"queue":   {"name": "jobs", "attributes": {…}, "tags": {…}}}                   all queues come first
//	{"topic":   {"name": "orders", "attributes": {…}, "tags": {…}}}                 among the queues
//	{"subscription": {"topic": "orders", "id": "…", "endpoint": "arn:…", …}}        after its topic
//	{"message": {"queue": "jobs", "id": "…", "sent": 1700000000123, "body": "…"}}   in the order they were sent
//	{"send":    {"queue": "jobs.fifo", "deduplicationId": "…", "id": "…", …}}       before the messages of its queue
//	{"missing": {"shard": 3, "queues": ["mail"]}}                                   a shard that a partial backup leaves out
//	{"lost":    {"queue": "jobs", "messages": 3}}                                   messages that could not be read
//	{"end":     {"queues": 1, "messages": 1, "sha256": "…"}}                        the checksum covers all earlier lines
//
// Only format 3 is written, but all are read. Format 2 lacks the header's origin, the source of a message in transfer, and the sequence
// numbers and deduplication IDs of FIFO topics. Format 1 also has no topic, subscription, send and missing records.
//
// A backup without its end record is incomplete and is rejected. Package queue defines the fields of queues and messages.
//
// An incremental backup (increment.go) omits what package repository already stores. That package turns it into this format again.
//
// [Write] creates a backup from the state machines of all shards, [Read] reads and verifies one, and [Restore] imports one into a cluster:
//
//   - restore.go has its steps and decides which shards resume; restore_cluster.go has its requests, and restore_report.go its result.
//   - restore_settings.go has the rule for existing queues and topics. restore_queue_settings.go, restore_topic.go,
//     restore_subscription.go and restore_tags.go apply it.
//   - restore_queue.go finds out what the cluster has of each queue, and restore_subscriber.go adds those that surviving topics need.
//   - restore_grant.go lets a topic that is restored alone deliver to its queues again, and reports copies that a policy denies.
//   - restore_replace.go discards an unfinished import, and restore_checksum.go verifies the backup.
//   - restore_message.go sends messages, and restore_stream.go numbers them, so that each arrives once. restore_age.go has their retention.
//   - restore_delay.go keeps their delays, and restore_duplicates.go finds those that a queue still has.
//   - restore_namespace.go moves policies to the cluster's account and region.
package backup
