// Package backup is the file that backups are kept in: queues and messages as text, which any cluster can take in.
//
// An archive is a sequence of lines of JSON, perhaps packed by gzip. Each is an object with one member, which says what it is:
//
//	{"archive": {"format": 1, "id": "9f…", "made": "2026-…", "account": "000000000000", "region": "us-east-1"}}
//	{"queue":   {"name": "jobs", "attributes": {…}, "tags": {…}}}               all queues come first
//	{"message": {"queue": "jobs", "id": "…", "sent": 1700000000123, "body": "…"}}   in the order in which they were sent
//	{"lost":    {"queue": "jobs", "messages": 3}}                               what could not be read
//	{"end":     {"queues": 1, "messages": 1, "sha256": "…"}}                    the checksum is that of all lines before
//
// An archive without its end is not complete and is refused. package queue has the members of queues and messages.
//
// [Write] makes an archive of the machines of all shards, [Read] reads one, and [Restore] brings it into a cluster.
package backup
