package offline

import (
	"testing"

	"sqsd/model"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// machineWith returns a machine that has the given queues.
func machineWith(queues ...string) *queue.Machine {
	m := continueCopy(replica.Config{Shards: 1, PageKeys: 64}, store.NewState(Store{memdisk.New()}, 0, 0))
	for _, name := range queues {
		m.Apply(&wire.CreateQueueRequest{QueueName: name}, false)
	}
	m.Flush()
	return m
}

// In each case the export of shard 0 has a queue with one message, and the repair has removed that queue.
func TestExportMayKeepStaleCopyQuarantinedByRepair(t *testing.T) {
	names := map[topology.ShardID]string{} // by their owner after the split
	for name := "q"; len(names) < 2; name += "q" {
		names[topology.OwnerOf(name, 1, 2)] = name
	}
	for what, c := range map[string]struct {
		owner                           topology.ShardID
		deletedLater, quarantined, pass bool
	}{
		"the new shard has deleted the queue": {owner: 1, deletedLater: true, quarantined: true, pass: true},
		"the repair has destroyed the copy":   {owner: 1, deletedLater: true},
		"the queue has not migrated yet":      {owner: 1, quarantined: true},
		"the queue never migrates":            {owner: 0, deletedLater: true, quarantined: true},
	} {
		t.Run(what, func(t *testing.T) {
			ref := wire.QueueRef{Name: names[c.owner]}
			parent, child := machineWith(ref.Name), machineWith()
			sent := parent.Apply(&wire.SendMessageRequest{QueueRef: ref, NewMessage: wire.NewMessage{MessageBody: "a"}}, true)
			parent.Flush()
			repaired, commits := Repaired{Shards: []*queue.Machine{machineWith(), child}}, make([][]model.Commit, 2)
			if c.deletedLater {
				commits[1] = []model.Commit{{Request: &wire.DeleteQueueRequest{QueueRef: ref}}}
			}
			if c.quarantined {
				id := sent.Response.(*wire.SendMessageResponse).MessageID
				repaired.Quarantined = []model.BackupMessage{{BackupState: model.BackupState{Queue: ref.Name, ID: id}}}
			}
			v := engine.Catch(func() { compareExport(1, 0, []*queue.Machine{parent, child}, repaired, commits) })
			if (v == nil) != c.pass {
				t.Errorf("the violation is %v, want none: %t", v, c.pass)
			}
		})
	}
}
