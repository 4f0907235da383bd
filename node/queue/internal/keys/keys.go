// Package keys is the layout of the state machine's keys in its store. The layout is part of the data format, and the golden file of
// package queue pins it.
package keys

import "encoding/binary"

// A key is keyspace(8) class(1), followed by the sort key that each row names before its colon. Numbers are big-endian, so that keys are
// ordered by number. A message group ID never contains a zero byte, so that byte can terminate it.
var (
	Shard     = newClass('s', shardRecord, overwritten, formatFirst) // replicated time, limits, counters
	Outboxes  = newClass('p', shardRecord, overwritten, formatFirst) // where the outboxes begin and end
	Users     = newClass('u', shardRecord, overwritten, formatFirst) // user database
	Nodes     = newClass('h', shardRecord, overwritten, formatFirst) // node registry
	Namespace = newClass('g', shardRecord, overwritten, formatFirst) // account and region
	Recovery  = newClass('b', shardRecord, overwritten, formatFirst) // state of the latest recovery
	Deferral  = newClass('E', shardRecord, overwritten, formatFirst) // postponement of expiry
	Split     = newClass('y', shardRecord, overwritten, formatFirst) // state of shard splits

	Tombstone   = newClass('x', shardList, writtenOnce, formatFirst) // number(8): name of a deleted queue
	OutboxEntry = newClass('o', shardList, writtenOnce, formatFirst) // route(4) seq(8): message in transfer to another shard
	Inbox       = newClass('i', shardList, overwritten, formatFirst) // route(4): outcomes of transfers from another shard

	Queue    = newClass('q', queueMetadata, overwritten, formatFirst) // queue(8): name, attributes and tags of a queue or topic
	Counts   = newClass('c', queueMetadata, overwritten, formatFirst) // queue(8): its counters, and where its sets begin
	Task     = newClass('k', queueMetadata, overwritten, formatFirst) // queue(8) task(8): parameters of a move task
	Progress = newClass('j', queueMetadata, overwritten, formatFirst) // queue(8) task(8): its progress

	Message      = newClass('m', queueContent, writtenOnce, formatFirst) // ordinal(8): message, with its body
	Kept         = newClass('D', queueContent, overwritten, formatFirst) // position(8): deleted message, with its body
	Fresh        = newClass('f', queueContent, writtenOnce, formatFirst) // position: run of fresh messages
	Visible      = newClass('v', queueContent, writtenOnce, formatFirst) // group 0 position: visible message
	InFlight     = newClass('r', queueContent, writtenOnce, groupFirst)  // ordinal(8): message in flight
	Delayed      = newClass('w', queueContent, writtenOnce, groupFirst)  // position: delayed message
	Age          = newClass('a', queueContent, writtenOnce, formatFirst) // position: message from another queue, by age
	Turn         = newClass('t', queueContent, writtenOnce, formatFirst) // position: group in the order of turns
	RetryTurn    = newClass('T', queueContent, writtenOnce, formatFirst) // position: the same for redeliveries
	Group        = newClass('l', queueContent, overwritten, formatFirst) // group: message group
	Send         = newClass('d', queueContent, writtenOnce, formatFirst) // length(1) group id: accepted send, by deduplication ID
	Attempt      = newClass('e', queueContent, writtenOnce, formatFirst) // id: retryable receive, by attempt ID
	DedupRecord  = newClass('n', queueContent, writtenOnce, formatFirst) // position: deduplication record, by age
	Subscription = newClass('S', queueContent, overwritten, formatFirst) // id: subscription to a topic
	Change       = newClass('z', queueContent, writtenOnce, noFormat)    // number(8): changed key of a migrating queue; must sort last
)

// classScope is what the keys of a class belong to.
type classScope byte

const (
	shardRecord   classScope = iota + 1 // a single key in ShardKeyspace
	shardList                           // any number of keys in ShardKeyspace
	queueMetadata                       // in ShardKeyspace, by queue ID
	queueContent                        // in the queue's own keyspace, which a purge replaces and deletes as a range
)

// classWrites is how often a key may be set before it is deleted.
type classWrites byte

const (
	overwritten classWrites = iota
	writtenOnce             // as SingleDelete requires
)

// valueHeader is where a value has its format byte.
type valueHeader byte

const (
	formatFirst valueHeader = iota
	groupFirst              // after the ID of a message group
	noFormat
)

type classTraits struct {
	scope  classScope
	writes classWrites
	header valueHeader
}

// traits is indexed by class.
var traits [256]classTraits

func newClass(class byte, scope classScope, writes classWrites, header valueHeader) byte {
	if traits[class].scope != 0 {
		panic("keys: two key classes have the letter " + string(class))
	}
	traits[class] = classTraits{scope, writes, header}
	return class
}

// ShardRecords returns the classes that have a single key in a shard, in key order.
func ShardRecords() []byte { return classesIn(shardRecord) }

// QueueMetadata returns the classes whose keys begin with the ID of a queue, in key order.
func QueueMetadata() []byte { return classesIn(queueMetadata) }

func classesIn(scope classScope) (all []byte) {
	for class, c := range traits {
		if c.scope == scope {
			all = append(all, byte(class))
		}
	}
	return all
}

// IsOverwritten reports whether a key of a class may be set more than once before it is deleted.
func IsOverwritten(class byte) bool { return traits[class].writes == overwritten }

// HasGroupFirst reports whether the values of a class have the ID of a message group before their format byte.
func HasGroupFirst(class byte) bool { return traits[class].header == groupFirst }

// ShardKeyspace holds the shard's own records and the metadata of its queues.
const ShardKeyspace = 0

// PrefixLen is the length of a [Prefix].
const PrefixLen = 8 + 1

// Prefix appends the common prefix of a class's keys to dst.
func Prefix(dst []byte, keyspace uint64, class byte) []byte {
	return append(binary.BigEndian.AppendUint64(dst, keyspace), class)
}

// InShard appends the [Prefix] of a class in [ShardKeyspace] to dst. For one of the [ShardRecords], that is the whole key.
func InShard(dst []byte, class byte) []byte { return Prefix(dst, ShardKeyspace, class) }

// Numbered appends the key of record n in a class to dst.
func Numbered(dst []byte, keyspace uint64, class byte, n uint64) []byte {
	return binary.BigEndian.AppendUint64(Prefix(dst, keyspace, class), n)
}

// ForRoute appends the key of an inbox, or the prefix of an outbox's entries, to dst.
func ForRoute(dst []byte, class byte, route uint32) []byte {
	return binary.BigEndian.AppendUint32(InShard(dst, class), route)
}

// ForOutboxEntry appends the key of a numbered transfer to dst.
func ForOutboxEntry(dst []byte, route uint32, number uint64) []byte {
	return binary.BigEndian.AppendUint64(ForRoute(dst, OutboxEntry, route), number)
}

// ForTask appends a [Task] or [Progress] key to dst.
func ForTask(dst []byte, class byte, queueID, task uint64) []byte {
	return binary.BigEndian.AppendUint64(Numbered(dst, ShardKeyspace, class, queueID), task)
}

// ForGroup appends the key of a message group's record to dst.
func ForGroup(dst []byte, keyspace uint64, group string) []byte {
	return append(Prefix(dst, keyspace, Group), group...)
}

// KeyspaceOf returns the keyspace of a key.
func KeyspaceOf(key []byte) uint64 { return binary.BigEndian.Uint64(key) }

// ClassOf returns the class of a key.
func ClassOf(key []byte) byte { return key[PrefixLen-1] }

// RouteOf returns the route in an [Inbox] or [OutboxEntry] key.
func RouteOf(key []byte) uint32 { return binary.BigEndian.Uint32(key[PrefixLen:]) }

// QueueOf returns the queue's ID in a key of [QueueMetadata].
func QueueOf(key []byte) uint64 { return LastNumber(key[:PrefixLen+8]) }

// OwnerOf returns the queue ID or keyspace to which a key belongs, or 0 for a shard-wide key. It accepts a key of any length.
func OwnerOf(key []byte) uint64 {
	switch {
	case len(key) < PrefixLen:
		return 0
	case KeyspaceOf(key) != ShardKeyspace:
		return KeyspaceOf(key)
	case len(key) >= PrefixLen+8 && traits[ClassOf(key)].scope == queueMetadata:
		return QueueOf(key)
	}
	return 0
}

// LastNumber reads the number at the end of a key.
func LastNumber(key []byte) uint64 {
	if len(key) < 8 {
		return 0
	}
	return binary.BigEndian.Uint64(key[len(key)-8:])
}
