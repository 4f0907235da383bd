// Package store defines what a replica keeps on disk: its raft log, its state, and their keys and records.
//
// A node has two key-value stores (package disk), shared by all its shards. [Log] is one shard's part of the log store and implements
// raft.Storage. [State] is one shard's part of the state store and implements queue.Store. Neither syncs anything: Log adds its writes to
// a batch that the caller syncs, and State commits without a sync, because the log can replay what a crash loses.
//
// # Key layout
//
// Numbers in keys are big-endian, so keys sort numerically.
//
//	log store    'c'                             the cluster's settings (package settings)
//	             'd'                             a copy of the node metadata, in JSON (package daemon)
//	             'i'                             the node's identity (package identity)
//	             'l' shard(4) 'e' index(8)       a raft entry; its data starts with an EntryHeader
//	             'l' shard(4) 'h'                raft's hard state
//	             'l' shard(4) 'm'                LogMeta
//	state store  'm'…, 'r'…                      bodies that came from the log, and their index (node/disk/internal/bodies)
//	             's' shard(4) generation(8) 'a'  Applied
//	             's' shard(4) generation(8) 'm'  the membership, if it has ever changed
//	             's' shard(4) generation(8) 'q'… the queue machine's keys
//	             's' shard(4) generation(8) 't'… where a recent term began, or its leader
//	             's' shard(4) 0xff(8) 'r'        the recent sends, between a graceful stop and the next start
//
// A generation is one version of a shard's state. A replica writes an incoming snapshot into a new generation while the current one keeps
// serving. One synced write of [LogMeta], which names the current generation, switches over atomically.
//
// Every record starts with its format (codec.Format). The golden files in testdata pin the released layouts.
package store
