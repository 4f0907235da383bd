package repair

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"sqsd/node/backup"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/salvage"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

// ExportResult describes an export and what it may lack.
type ExportResult struct {
	backup.Summary
	// Until is the time after which changes may be missing. It is zero if the export is complete.
	Until time.Time `json:"until,omitzero"`
	// Missing are the shards of which none of the nodes has a replica, or only one that waits for an import.
	Missing []topology.ShardID `json:"missing,omitempty"`
	// Stale are the shards whose newest copy is on a node that had been removed from them.
	Stale []topology.ShardID `json:"stale,omitempty"`
	// Salvaged counts, by directory, the messages that the newest state of their shard lacks. They may have been deleted since.
	Salvaged map[string]int `json:"rescued,omitempty"`
	// Backups are backup files in the directories, whose messages the export does not include.
	Backups []string `json:"backups,omitempty"`
	// Corruption describes the data that could not be read.
	Corruption []string `json:"damage,omitempty"`
	// ChangedFilters describes the filter policies whose meaning has changed since an earlier release. The backup does not record their age.
	ChangedFilters []string `json:"changedFilters,omitempty"`

	lost []backup.Lost
}

// IsPartial reports whether the export is known to lack something that its directories, or their cluster, have had.
func (e *ExportResult) IsPartial() bool { return len(e.Missing)+len(e.Stale)+len(e.Corruption) > 0 }

// Export writes a backup of all readable queues and messages from a stopped single-node server, or from stopped nodes of one cluster. It
// does not modify their data. Before format 4, account and region must be the values that the nodes ran with.
// It fails if it finds no shard.
func Export(paths []string, account, region string, out io.Writer) (*ExportResult, error) {
	var from sources
	defer from.close()
	if err := from.openAll(paths); err != nil {
		return nil, err
	}

	cfg := replica.Config{Shards: from.first.Shards, Format: codec.NewestFormat, Account: account, Region: region}
	found, err := salvage.Export(cfg, from.copies)
	if err != nil {
		return nil, err
	}
	all := found.Machines()
	if len(all) == 0 {
		return nil, fmt.Errorf("found no readable shard in %s: run sqsd check, or export the data of other nodes", strings.Join(paths, ", "))
	}

	got := &ExportResult{Salvaged: map[string]int{}, Backups: from.backups, Corruption: from.problems}
	for i, n := range found.Salvaged {
		got.Salvaged[from.paths[i]] = n
	}
	for i, s := range found.Shards {
		got.describe(topology.ShardID(i), s, from.first.Cluster == (cluster.ID{}))
	}
	got.Corruption = append(got.Corruption, describeGaps(found.Shards)...)
	for _, name := range found.Recreated {
		got.Corruption = append(got.Corruption, fmt.Sprintf("queue %s: its attributes and policy were not found; set them again", name))
	}

	var stored queue.Namespace
	for _, m := range all {
		stored = cmp.Or(stored, m.Namespace())
		got.ChangedFilters = append(got.ChangedFilters, describeChangedFilters(m)...)
	}

	uneven := func(err error) {
		got.Corruption = append(got.Corruption, fmt.Sprintf("messages in transfer between queues may be duplicated or missing: %v", err))
	}
	parts := []backup.Part{backup.Local(all, uneven)}
	header := backup.NewHeader(goroutine.Runtime{}, cmp.Or(stored.Account, account), cmp.Or(stored.Region, region))
	o := backup.Options{
		Lost: got.lost, Leads: found.Format >= codec.FormatBackupLeads,
		Origin: backup.Origin{Cluster: cmp.Or(from.first.Cluster, from.first.Server), Shards: len(found.Shards)},
	}
	for _, shard := range got.Missing {
		o.Missing = append(o.Missing, backup.MissingShard{Shard: shard})
	}

	got.Summary, err = backup.Write(out, header, parts, o)
	return got, err
}

func describeChangedFilters(m *queue.Machine) (lines []string) {
	for _, t := range m.TopicStatuses("", math.MaxInt) {
		for _, s := range t.Subscriptions {
			if s.FilterChange != "" {
				lines = append(lines, fmt.Sprintf("topic %s, queue %s: %s", t.Name, s.Queue, s.FilterChange))
			}
		}
	}
	return lines
}

// describeGaps returns one line for each cause, because a corrupt log file affects all shards.
func describeGaps(shards []salvage.Shard) (lines []string) {
	byCause := map[string][]int{}
	for i, s := range shards {
		if s.Err != nil {
			byCause[s.Err.Error()] = append(byCause[s.Err.Error()], i)
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(byCause)) {
		lines = append(lines, fmt.Sprintf("shards %v may lack changes: %s", byCause[cause], cause))
	}
	return lines
}

// describe adds what a shard may lack. alone means that the data is that of a single-node server, whose readable state cannot be behind
// another replica's.
func (e *ExportResult) describe(id topology.ShardID, s salvage.Shard, alone bool) {
	if s.Machine == nil || s.Machine.AwaitsImport() {
		e.Missing = append(e.Missing, id)
		return
	}

	if s.IsStale {
		e.Stale = append(e.Stale, id)
	}
	for _, d := range s.Affected {
		e.Corruption = append(e.Corruption, fmt.Sprintf("%v: %v", wire.ResourceOf(d.Queue), d))
		e.lost = append(e.lost, backup.Lost{Queue: d.Queue, Messages: max(0, d.Lost)})
	}

	if now := s.Machine.Now(); now > 0 && (s.Err != nil || !alone) {
		if until := time.UnixMilli(int64(now)).UTC(); e.Until.IsZero() || until.Before(e.Until) {
			e.Until = until
		}
	}
}
