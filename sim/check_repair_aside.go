package sim

import (
	"bytes"
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/backup"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/salvage"
	"sqsd/node/store"
	"sqsd/sim/internal/engine"
)

// rebuildState repairs a state, and reads back the file of the messages that were set aside.
func rebuildState(config node.Config, log disk.Reader, old *holed, made repairedStore) ([]queue.Corruption, []model.BackupMessage, error) {
	var buffer, file bytes.Buffer
	spool := backup.NewSpool(&buffer, &buffer)
	affected, _, err := salvage.Rebuild(config, log, old, made, spool)
	if err == nil {
		_, err = backup.Write(&file, backup.Header{}, []backup.Part{spool}, backup.Options{Extended: true})
	}
	if err != nil {
		return affected, nil, err
	}
	aside, err := readBackup(file.Bytes())
	return affected, aside.Messages, err
}

// checkNothingDestroyed checks that each readable message of a corrupt checkpoint is in the repaired state or set aside. Few replays
// remove a wrong message, but none can know that it has not.
func checkNothingDestroyed(config node.Config, log disk.Reader, old *holed, repair *model.Repair, shards int) {
	kept := map[string]bool{}
	for _, m := range slices.Concat(repair.Messages, repair.SetAside) {
		kept[m.Body] = true
	}
	for shard := range node.ShardID(shards) {
		if _, ok := repair.Checkpoints[uint32(shard)]; !ok {
			continue
		}
		config.Shard = shard
		meta, _ := store.ReadLogMeta(log, shard, config.Format) // the repair has read it
		s := store.NewReadOnlyState(old, shard, meta.Generation)
		if affected, _ := queue.Repair(s, config.Machine(nil), func() {}); len(affected) == 0 {
			continue
		}
		m, _ := queue.Open(s, config.Machine(nil)) // likewise
		if m.Copying() != "" {                     // a backup lists a migrating queue only in its new shard
			continue
		}
		for _, name := range m.Summary().Queues {
			new(queue.Backup).Queue(m, name, func(saved *queue.BackupMessage) bool {
				if !kept[saved.Body] {
					engine.Violate(model.Durable, name, "the replay on a corrupt state destroyed the readable message %.20q", saved.Body)
				}
				return true
			})
		}
	}
}
