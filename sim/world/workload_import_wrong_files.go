package world

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/node/backup"
	"sqsd/node/daemon"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// In runs with admin scenarios, the operator also uses backup files that are corrupt, from another account, outdated, or wrong for a
// waiting shard.

func backupLine(key string, record any) []byte {
	return []byte(inspect.JSON(map[string]any{key: record}) + "\n")
}

// sealBackup appends the last line of a backup file.
func sealBackup(lines []byte, end backup.Summary) []byte {
	end.SHA256 = fmt.Sprintf("%x", sha256.Sum256(lines))
	return slices.Concat(lines, backupLine("end", end))
}

// headerOf returns the header of a valid file, with another ID.
func headerOf(file []byte) (h backup.Header) {
	first, _, _ := bytes.Cut(file, []byte("\n"))
	_, _ = backup.Read(bytes.NewReader(first), backup.Visitor{Header: func(got backup.Header) error { h = got; return nil }})
	h.ID += "-other"
	return h
}

// checkCorruptBackup checks that a file is rejected after one random change.
func checkCorruptBackup(file []byte, r engine.Random) {
	lines := slices.Collect(bytes.Lines(bytes.Clone(file)))
	at := oneOf(r, 0, r.IntN(len(lines)), r.IntN(len(lines)), len(lines)-1)
	var change string

	switch r.IntN(4) {
	case 0:
		lines[at][r.IntN(len(lines[at]))] ^= 1
		change = "has a flipped bit"
	case 1:
		lines, change = slices.Delete(lines, at, at+1), "is missing"
	case 2:
		lines, change = slices.Insert(lines, at, lines[at]), "is repeated"
	case 3:
		lines, change = append(lines[:at], lines[at][:r.IntN(len(lines[at])-1)]), "is cut off with the rest"
	}

	if _, err := backup.Read(bytes.NewReader(bytes.Join(lines, nil)), backup.Visitor{}); err == nil {
		engine.Violate(model.NoSilentCorruption, "", "a backup passes its check although line %d %s", at+1, change)
	}
}

const foreignRegion = "sa-east-9"

// foreignBackup returns a file as a cluster in another region would have written it, and as an editor may have saved it. Its import must
// have the same result.
func foreignBackup(lines []byte, end backup.Summary) []byte {
	for _, pair := range [][2]string{
		{`"region":"` + region, `"region":"` + foreignRegion},
		{arnOf(""), wire.QueueARN(foreignRegion, account, "")},
		{topicRef("").TopicARN, wire.TopicARN(foreignRegion, account, "")},
	} {
		definitions := bytes.Index(append(lines, `{"message"`...), []byte(`{"message"`)) // messages are not rewritten
		lines = append(bytes.ReplaceAll(lines[:definitions], []byte(pair[0]), []byte(pair[1])), lines[definitions:]...)
	}
	return bytes.TrimSpace(bytes.ReplaceAll(sealBackup(lines, end), []byte("\n"), []byte("\r\n\n")))
}

// rehearse precedes an attempt with a dry run. Before the first one it also creates some of the queues with other settings.
func (i *importJob) rehearse(ctx context.Context, at *process) error {
	plan, err := at.daemon.Restore(ctx, bytes.NewReader(i.file), backup.Selection{DryRun: true}, nil)
	if err != nil {
		return err
	}

	isOwn := func(c model.Commit) bool {
		return isDefinition(c.Request) && i.world.imports.jobOf(c.Request.Resource().Name) == i
	}
	switch {
	case plan.Queues != len(i.content.Queues), plan.Topics != len(i.content.Topics), i.attempts == 1 && plan.Skipped > 0,
		plan.Messages+plan.Skipped+plan.Expired != len(i.content.Messages), i.successes > 0 && plan.Messages > 0:
		engine.Violate(model.AtMostOnce, "", "the dry run before attempt %d to import %d queues, %d topics and %d messages reported %s",
			i.attempts, len(i.content.Queues), len(i.content.Topics), len(i.content.Messages), inspect.JSON(plan))
	case !strings.Contains(fmt.Sprint(plan.Warnings), foreignRegion):
		engine.Violate(model.Durable, "", "the dry run of an import does not warn that its file is from the region %s", foreignRegion)
	case i.attempts > 1:
		return nil
	case slices.ContainsFunc(i.world.seen.Log.All, isOwn):
		engine.Violate(model.AtMostOnce, "", "the dry run of an import has changed a queue or topic")
	}

	lines := backupLine("archive", headerOf(i.file))
	some := i.content.Queues[:len(i.content.Queues)/2]
	for _, q := range some {
		outdated := q.Attributes.Without(wire.AttrRedrivePolicy).With(wire.AttrVisibilityTimeout, "4321")
		lines = append(lines, backupLine("queue", queue.BackupQueue{Name: q.Name, Attributes: outdated})...)
	}
	_, err = at.daemon.Restore(ctx, bytes.NewReader(sealBackup(lines, backup.Summary{Queues: len(some)})), backup.Selection{}, nil)
	return err
}

// tryWrongFiles imports each kind of file that lacks a waiting shard. The import must report that, and leave the shard waiting. So must an
// import of one queue from the right file.
func (r *restores) tryWrongFiles(ctx context.Context, at *process, right []byte) error {
	shard := oneOf(r.random, r.waiting()...)
	h := headerOf(right)
	h.Format = 3
	foreign, definitions := h, h
	foreign.Cluster[0]++
	definitions.QueuesOnly = true
	empty := func(h backup.Header) []byte { return sealBackup(backupLine("archive", h), backup.Summary{}) }
	missing := backupLine("missing", backup.MissingShard{Shard: shard})

	for _, wrong := range []struct {
		reason string
		file   []byte
	}{
		{"is from another cluster", empty(foreign)},
		{"has only definitions", empty(definitions)},
		{"is old and empty", empty(backup.Header{Format: 2, ID: h.ID, Account: account, Region: region})},
		{"is partial", sealBackup(append(backupLine("archive", h), missing...), backup.Summary{Missing: 1})},
	} {
		s := backup.Selection{Shards: []topology.ShardID{shard}, DryRun: r.random.Chance(50)}
		s.Replace = s.DryRun && r.world.plan.cluster.later == 0
		got, err := at.daemon.Restore(ctx, bytes.NewReader(wrong.file), s, nil)
		if err != nil {
			return err
		}
		isRight := len(got.Problems) > 0 && slices.Contains(got.Waiting, shard) && slices.Equal(got.Replaced, s.Shards) == s.Replace
		if len(got.Resumed) > 0 || (r.waits[shard] != nil && !isRight) {
			engine.Violate(model.Durable, "", "an import into the waiting %v reported %s for a file that %s", model.Shard(shard),
				inspect.JSON(got), wrong.reason)
		}
	}

	r.checkPartialBackup(ctx, at, shard)
	_, err := r.run(ctx, at, right, backup.Selection{Shards: []topology.ShardID{shard}, Queues: r.world.plan.queues()[:1], DryRun: true})
	return err
}

// checkPartialBackup checks that a partial backup lists a waiting shard as missing. It may fail, but not because a shard waits.
func (r *restores) checkPartialBackup(ctx context.Context, at *process, shard topology.ShardID) {
	var file bytes.Buffer
	_, err := at.daemon.Backup(ctx, &file, daemon.BackupRequest{Partial: true})
	content, _ := readBackup(file.Bytes())
	isWrong := (err == nil && !slices.Contains(content.Missing, uint32(shard))) ||
		(err != nil && strings.Contains(err.Error(), "empty and waits for an import"))
	if isWrong && r.waits[shard] != nil && int(shard) < r.world.plan.cluster.first() {
		engine.Violate(model.Durable, "", "a partial backup does not list the waiting %v as missing (error: %v)", model.Shard(shard), err)
	}
}
