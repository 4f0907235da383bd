package sim

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/backup"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// The operator restores the shards that a recovery has restarted empty. Its first attempts are interrupted or have other flags, and each
// may run at another node. It repeats the command that succeeds. check_restore.go has the checks.

const mostDetours = 3 // in a run

// restore takes the next step towards resuming the shards that wait.
func (d *disaster) restore(ctx context.Context, at *process) error {
	r, whole := d.world.imports.restores, backup.Selection{Shards: d.importing}
	if d.backup == nil {
		return d.giveUp(ctx, at)
	}
	if d.world.plan.drills && !r.triedWrongFiles && len(r.waits) > 0 {
		r.triedWrongFiles = true
		if err := r.tryWrongFiles(ctx, at, d.backup); err != nil {
			return err
		}
	}
	plan, err := r.run(ctx, at, d.backup, backup.Selection{Shards: d.importing, DryRun: true})
	switch {
	case err != nil:
		return err
	case len(plan.Problems) > 0:
		d.checkProblems(plan.Problems)
		return d.giveUp(ctx, at)
	case r.detours < mostDetours && len(r.waiting()) > 0 && r.random.Chance(65):
		r.detours++
		return cmp.Or(r.detour(ctx, at, d.backup), errors.New("the restore may be incomplete"))
	}
	if w := d.world; w.plan.drills && r.detours > 0 && r.replaced == nil && len(w.imports.jobs) == 0 && r.random.Chance(50) {
		whole.Replace, r.replaced = true, slices.Clone(d.importing) // only once, because a split may forbid it
	}
	if _, err := r.run(ctx, at, d.backup, whole); err != nil {
		return err
	}
	whole.Replace = d.world.plan.drills && len(r.waits) == 0 // it must not affect shards that serve
	again, err := r.run(ctx, at, d.backup, whole)
	if err != nil {
		return err
	}
	if again.Messages > 0 {
		engine.Violate(model.AtMostOnce, "", "repeating a successful import of shards %v restored %d more messages", d.importing, again.Messages)
	}
	content, _ := readBackup(d.backup) // it has been checked
	d.world.on.ShardsImported.Publish(event.Import{Backup: content})
	d.importing = nil
	return nil
}

// checkProblems checks that an import has a reason to reject the latest backup: its age, a policy, or messages from another file.
func (d *disaster) checkProblems(problems []string) {
	file, _ := readBackup(d.backup)
	namesCluster := file.HasTopicSends // both came with the same file format
	if w := d.world; namesCluster && !w.plan.cluster.enforces && len(w.imports.jobs) == 0 && d.strikes == 1 {
		engine.Violate(model.Durable, "", "an import of shards %v rejects a complete backup of the cluster: %s", d.importing, problems[0])
	}
}

// giveUp resumes the shards without their data.
func (d *disaster) giveUp(ctx context.Context, at *process) error {
	r := d.world.imports.restores
	r.givenUp = append(r.givenUp, d.importing...)
	if err := at.daemon.Recovery.Resume(ctx, d.importing); err != nil {
		return err
	}
	at.acknowledge("sqsd recover --no-backup", func(*process) string { return r.stillWaits(d.importing) })
	d.importing = nil
	return nil
}

// detour runs an import that selects only a part of what waits, is interrupted, or both.
func (r *restores) detour(ctx context.Context, at *process, file []byte) error {
	w, s := r.world, backup.Selection{Shards: r.waiting(), Again: oneOf(r.random, "", "", "again")}
	switch content, _ := readBackup(file); {
	case r.random.Chance(30):
		s.Shards = []node.ShardID{oneOf(r.random, s.Shards...)}
	case r.random.Chance(30) && len(content.Queues) > 0:
		s.Queues = []string{oneOf(r.random, content.Queues...).Name}
	}
	switch delay := r.random.Spread(restoreUpload); r.random.Between(0, 3) {
	case 0:
		file = file[:r.random.Between(0, len(file)-2)]
	case 1:
		interrupted, cancel := at.tasks.WithTimeout(ctx, delay, nil)
		defer cancel()
		ctx = interrupted
	case 2:
		victim := oneOf(r.random, append(w.having(int(s.Shards[0])), at)...)
		w.After(delay, func() { w.on.recoveryStep.Publish(victim) }) // it may crash
	}
	_, err := r.run(ctx, at, file, s)
	return err
}

// restoreUpload is how long a backup takes to reach the node.
const restoreUpload = 80 * time.Millisecond

// run runs an import, and checks what it reports.
func (r *restores) run(ctx context.Context, at *process, file []byte, s backup.Selection) (backup.Restored, error) {
	before := r.waiting()
	in := &upload{ctx: ctx, at: at, rest: file, piece: len(file)/uploadPieces + 1, pause: restoreUpload / uploadPieces}
	got, err := at.daemon.Restore(ctx, in, s, nil)
	if err == nil && len(s.Shards) > 0 {
		r.checkSelection(file, s.Shards, got)
	}
	if err != nil || s.DryRun {
		return got, err
	}
	at.acknowledge("sqsd import", func(*process) string {
		isOpen := func(shard node.ShardID) bool {
			return slices.Contains(got.Waiting, shard) && (len(s.Queues) > 0 || len(got.Problems) > 0 || !slices.Contains(s.Shards, shard))
		}
		return r.stillWaits(slices.DeleteFunc(before, isOpen))
	})
	return got, nil
}
