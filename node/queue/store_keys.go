package queue

import (
	"encoding/binary"
	"math"
)

// A key is keyspace(8) class(1), followed by the sort key that each row names before its colon. Numbers are big-endian, so that keys are
// ordered by number. A message group ID never contains a zero byte, so that byte can terminate it.
var (
	classShard     = newClass('s', shardRecord, overwritten, formatFirst) // replicated time, limits, counters
	classOutboxes  = newClass('p', shardRecord, overwritten, formatFirst) // where the outboxes begin and end
	classUsers     = newClass('u', shardRecord, overwritten, formatFirst) // user database
	classNodes     = newClass('h', shardRecord, overwritten, formatFirst) // node registry
	classNamespace = newClass('g', shardRecord, overwritten, formatFirst) // account and region
	classRecovery  = newClass('b', shardRecord, overwritten, formatFirst) // state of the latest recovery
	classDeferral  = newClass('E', shardRecord, overwritten, formatFirst) // postponement of expiry
	classSplit     = newClass('y', shardRecord, overwritten, formatFirst) // state of shard splits

	classTombstone   = newClass('x', shardList, writtenOnce, formatFirst) // number(8): name of a deleted queue
	classOutboxEntry = newClass('o', shardList, writtenOnce, formatFirst) // route(4) seq(8): message in transfer to another shard
	classInbox       = newClass('i', shardList, overwritten, formatFirst) // route(4): outcomes of transfers from another shard

	classQueue    = newClass('q', queueMetadata, overwritten, formatFirst) // queue(8): name, attributes and tags of a queue or topic
	classCounts   = newClass('c', queueMetadata, overwritten, formatFirst) // queue(8): its counters, and where its sets begin
	classTask     = newClass('k', queueMetadata, overwritten, formatFirst) // queue(8) task(8): parameters of a move task
	classProgress = newClass('j', queueMetadata, overwritten, formatFirst) // queue(8) task(8): its progress

	classMessage      = newClass('m', queueContent, writtenOnce, formatFirst) // ordinal(8): message, with its body
	classKept         = newClass('D', queueContent, overwritten, formatFirst) // position(8): deleted message, with its body
	classFresh        = newClass('f', queueContent, writtenOnce, formatFirst) // position: run of fresh messages
	classVisible      = newClass('v', queueContent, writtenOnce, formatFirst) // group 0 position: visible message
	classInFlight     = newClass('r', queueContent, writtenOnce, groupFirst)  // ordinal(8): message in flight
	classDelayed      = newClass('w', queueContent, writtenOnce, groupFirst)  // position: delayed message
	classAge          = newClass('a', queueContent, writtenOnce, formatFirst) // position: message from another queue, by age
	classTurn         = newClass('t', queueContent, writtenOnce, formatFirst) // position: group in the order of turns
	classRetryTurn    = newClass('T', queueContent, writtenOnce, formatFirst) // position: the same for redeliveries
	classGroup        = newClass('l', queueContent, overwritten, formatFirst) // group: message group
	classSend         = newClass('d', queueContent, writtenOnce, formatFirst) // length(1) group id: accepted send, by deduplication ID
	classAttempt      = newClass('e', queueContent, writtenOnce, formatFirst) // id: retryable receive, by attempt ID
	classDedupRecord  = newClass('n', queueContent, writtenOnce, formatFirst) // position: deduplication record, by age
	classSubscription = newClass('S', queueContent, overwritten, formatFirst) // id: subscription to a topic
	classChange       = newClass('z', queueContent, writtenOnce, noFormat)    // number(8): changed key of a migrating queue; must sort last
)

// keyScope is what the keys of a class belong to.
type keyScope byte

const (
	shardRecord   keyScope = iota + 1 // a single key in shardKeyspace
	shardList                         // any number of keys in shardKeyspace
	queueMetadata                     // in shardKeyspace, by queue ID
	queueContent                      // in the queue's own keyspace, which a purge replaces and deletes as a range
)

// keyWrites is how often a key may be set before it is deleted.
type keyWrites byte

const (
	overwritten keyWrites = iota
	writtenOnce           // as SingleDelete requires
)

// valueHeader is where a value has its format byte.
type valueHeader byte

const (
	formatFirst valueHeader = iota
	groupFirst              // see withGroup
	noFormat
)

type keyClass struct {
	scope  keyScope
	writes keyWrites
	header valueHeader
}

// keyClasses is indexed by class.
var keyClasses [256]keyClass

func newClass(class byte, scope keyScope, writes keyWrites, header valueHeader) byte {
	if keyClasses[class].scope != 0 {
		panic("queue: two key classes have the letter " + string(class))
	}
	keyClasses[class] = keyClass{scope, writes, header}
	return class
}

// classesIn returns the classes of a scope, in key order.
func classesIn(scope keyScope) (all []byte) {
	for class, c := range keyClasses {
		if c.scope == scope {
			all = append(all, byte(class))
		}
	}
	return all
}

// shardKeyspace holds the shard's own records and the metadata of its queues.
const shardKeyspace = 0

// prefixLen is the length of a classKey.
const prefixLen = 8 + 1

// classKey appends the common prefix of a class's keys to dst.
func classKey(dst []byte, keyspace uint64, class byte) []byte {
	return append(binary.BigEndian.AppendUint64(dst, keyspace), class)
}

// IsMessage reports whether a key holds a message record.
func IsMessage(key []byte) bool { return len(key) >= prefixLen && key[prefixLen-1] == classMessage }

// numberKey appends the key of record n in a class to dst.
func numberKey(dst []byte, keyspace uint64, class byte, n uint64) []byte {
	return binary.BigEndian.AppendUint64(classKey(dst, keyspace, class), n)
}

// shardKey appends the key of an inbox, or the prefix of an outbox's entries, to dst.
func shardKey(dst []byte, class byte, shard uint32) []byte {
	return binary.BigEndian.AppendUint32(classKey(dst, shardKeyspace, class), shard)
}

// taskKey appends a classTask or classProgress key to dst.
func taskKey(dst []byte, class byte, id ID, task uint64) []byte {
	return binary.BigEndian.AppendUint64(numberKey(dst, shardKeyspace, class, uint64(id)), task)
}

func groupRecordKey(dst []byte, keyspace uint64, group string) []byte {
	return append(classKey(dst, keyspace, classGroup), group...)
}

func outboxEntryKey(dst []byte, to uint32, move uint64) []byte {
	return binary.BigEndian.AppendUint64(shardKey(dst, classOutboxEntry, to), move)
}

// lastNumber reads the number at the end of a key.
func lastNumber(key []byte) uint64 {
	if len(key) < 8 {
		return 0
	}
	return binary.BigEndian.Uint64(key[len(key)-8:])
}

// position orders the elements of a set: by the first number, then by the second.
type position struct{ first, second uint64 }

const positionLen = 16

// maxPosition sorts after the position of every element.
var maxPosition = position{math.MaxUint64, math.MaxUint64}

func (p position) before(o position) bool {
	if p.first != o.first {
		return p.first < o.first
	}
	return p.second < o.second
}

func (p position) append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, p.first), p.second)
}

// lastPosition reads the position at the end of a key.
func lastPosition(key []byte) position {
	if len(key) < positionLen {
		return position{}
	}
	return position{lastNumber(key[:len(key)-8]), lastNumber(key)}
}
