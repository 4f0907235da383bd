package world

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// The specification tolerates more in the queues that a repair reports, so each line of the report needs a cause in the injected holes.

// reportedLoss is a line of a repair's report.
type reportedLoss struct {
	queue.Corruption
	lost         map[string]string // see lostClasses
	hasOtherLoss bool              // some unreadable record is in the keyspace of no reported queue
	mayLackNames bool              // if so, the replay recreates the missing queues
}

func checkReportedLosses(p *process, old *holed, log disk.Reader, report []queue.Corruption) {
	lost, unnamed := old.lostClasses(log, len(p.members))
	others := len(old.lostRecords())
	initial := p.world.plan.cluster.first()
	for name, classes := range lost { // order: a sum
		if slices.ContainsFunc(report, func(d queue.Corruption) bool { return d.Queue == name }) {
			others -= len(classes) - strings.Count(classes, shardRecords) - strings.Count(classes, changeLog)
		}
	}

	for _, d := range report {
		for shard := initial; shard < len(unnamed); shard++ { // a queue that a split is copying gets its name at the cutover
			if topology.OwnerOf(d.Queue, initial, shard+1) == topology.ShardID(shard) {
				lost[d.Queue] += unnamed[shard]
			}
		}
		if !isExcused(p.world, reportedLoss{d, lost, others > 0, slices.ContainsFunc(report, queue.Corruption.MayHaveLostName)}) {
			engine.Violate(model.NoSilentCorruption, d.Queue, "the repair of node %d reports more than was unreadable: %q (ambiguous: %t)",
				p.id, d.String(), d.IsAmbiguous())
		}
	}
}

func (l reportedLoss) wasInjected() bool {
	const dedupRecords = "dn"
	switch {
	case l.Queue == "", l.MayHaveLostName(), l.mayLackNames && l.Lost == queue.Unknown:
		return l.hasOtherLoss
	case l.IsAmbiguous():
		return strings.ContainsAny(l.lost[l.Queue], shardRecords+dedupRecords+scheduledMessages)
	}
	return l.lost[l.Queue] != ""
}

// shardRecords stands for the classes of a shard's own keyspace, which has the counters of all its queues.
const shardRecords = "*"

// scheduledMessages stands for the messages that wait for a long delay. The loss of one shifts the positions of all that enter later.
const scheduledMessages = "@"

// changeLog is the class of the keys that changed while a split copied a queue. Nothing counts them, so a repair cannot tell their loss
// from that of a queue.
const changeLog = "z"

// lostClasses returns the class of each unreadable record, by queue or topic, and by shard for keyspaces that are in no catalog.
// node/queue/internal/keys/keys.go has the layout.
func (h *holed) lostClasses(log disk.Reader, shards int) (lost map[string]string, unnamed []string) {
	lost = map[string]string{}
	for shard := range topology.ShardID(shards) {
		meta, _ := store.ReadLogMeta(log, shard, codec.NextFormat) // the repair has read it
		corrupt := store.NewReadOnlyState(&holed{Content: h.Content, holes: h.holes}, shard, meta.Generation)
		keyspaces := map[string]uint64{}
		classes := map[uint64]string{}
		_ = store.NewReadOnlyState(h.Content, shard, meta.Generation).Scan(nil, []byte{0xff}, func(key, value []byte) bool { // cannot fail
			keyspace := binary.BigEndian.Uint64(key)
			class := string(key[8:9])

			if keyspace == 0 && class == "q" { // format, name, nonce, keyspace
				length, n := binary.Uvarint(value[1:])
				keyspaces[string(value[1+n:][:length])], _ = binary.Uvarint(value[1+n:][length+8:])
			}
			if class == "m" && wire.IsScheduled(binary.BigEndian.Uint64(key[9:])) {
				class = scheduledMessages
			}
			if _, err := corrupt.Get(key); err != nil {
				classes[keyspace] += class
			}
			return true
		})

		for name, keyspace := range keyspaces { // order: each name has its own entry
			lost[name] += classes[keyspace] + strings.Repeat(shardRecords, len(classes[0]))
			delete(classes, keyspace)
		}
		classes[0] = strings.Repeat(shardRecords, len(classes[0]))
		unnamed = append(unnamed, strings.Join(slices.Sorted(maps.Values(classes)), ""))
	}
	return lost, unnamed
}
