// Package pebbledisk is the production implementation of package disk, on Pebble.
//
// [DB] is a single store with synchronous methods and no goroutines of its own; the crash tests run it on an in-memory file system. [Disk]
// combines a node's two stores behind disk.Store, and delivers completions as events:
//
//	log     A [LogDB]: append-only segments (package seglog) or, in a directory of formats 1 to 4, Pebble with a write-ahead
//	        log (WAL). In both layouts Sync queues the batch without waiting, and one fdatasync covers the pending
//	        batches of all shards. migrate.go converts the latter while it is in use, once a rollback is ruled out.
//	state   Pebble without a WAL. Apply inserts into the memtable. Sync flushes the memtable to an sstable; one goroutine
//	        (checkpointer) serves all waiting requests with a single flush. A few more (readers) run the reads that
//	        must not block an event loop. Large bodies stay in the log's files (package bodies).
//
// # Crash recovery
//
// In a Pebble log store, the WAL is replayed up to the last complete record. Each batch is one record, in commit order, so a prefix of the
// batches survives, including all synced ones. If later records show that a broken record was once synced, it is reported as corruption
// rather than treated as a torn tail.
//
// In the state store, each batch goes into one memtable. Memtables fill in commit order and are flushed oldest first, and one manifest
// record commits a flush. So a prefix of the batches survives here too. A completed Sync has flushed every earlier memtable.
//
// Both rely only on the guarantees of a completed file or directory sync, not on the order in which a file system persists unsynced
// changes. Pebble 2.1.7 does depend on that order when it moves a marker file; package workaround adds the missing sync.
//
// # Failures
//
// The first error in a write, sync, flush or compaction, including corruption that one of them finds, stops the store permanently. Every
// later call and every waiting Sync fails with that error. A failed fdatasync is never retried. Package workaround
// (in internal) makes Pebble behave like this.
//
// A read that finds corruption fails, but the store stays available, and [Readable] reads around the corrupt range. The manifest, without
// which nothing can be read, is stored twice.
//
// # Concurrent writes
//
// Pebble 2.1.7 can flush a batch before it has published the batch's sequence numbers (fixed upstream in 38f3b49e9). The flush drops the
// values that the batch replaces. A read of those keys before the commit returns can then find a still older value, even a deleted one, and
// a snapshot from that moment keeps it. sqsd is safe only because each shard reads, writes and snapshots its own keys on one thread, and
// other threads read them through those snapshots. Keep it that way until Pebble has the fix.
//
// # Upgrading Pebble
//
// Package workaround parses Pebble's files and depends on its bugs, so even a patch release can break it without a compile error.
//
//  1. Keep the format constant in that package. Pebble ratchets a store to it on open, which would prevent a rollback of sqsd, and
//     lostMarkers assumes that every store has it.
//  2. Compare the new version's source with the assumptions listed there and below.
//  3. Search both packages for the old version number. Each match describes a workaround: remove it if the bug is fixed, and update the
//     number otherwise.
//  4. Run this package's tests without -short and with -crash-seeds 2000, then FuzzJournal, and then make test-all, which opens the data
//     of every release.
//  5. Run BenchmarkOperation, and update the simulator's cost model if the results have changed.
//
// This package's own assumptions, with their source in Pebble:
//
//   - verify.go: names of sstables (internal/base).
//   - sizes.go: the file sizes in a version (internal/manifest), which Pebble exports only for debugging.
//   - scheduler.go: a constructor that Pebble exports only for tests.
//   - reclaimer.go: closing the oldest snapshot schedules compactions. garbage.go: RawValueSize includes values in blob files.
//   - linked_bodies.go: a flush syncs the store's directory before it commits (objstorage).
//   - compact.go: the number of levels, and the overlap limit for compaction output.
package pebbledisk
