package daemon

import (
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/host"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// A quorum does not prove that a shard has its committed entries if a node has voted on an older copy of its disk (see
// node/replica/agreement_fork.go). A quarantined replica gets no appends that would reveal this, so the node compares it with a running
// one.

// lineages has the lineage of each quarantined replica that holds entries.
type lineages map[topology.ShardID]*store.Lineage

// readQuarantine reads the lineages of the quarantined data. It returns nil only with an error.
func (d *Daemon) readQuarantine() (lineages, error) {
	all := lineages{}
	err := d.dir.ReadQuarantine(func(log, state disk.Reader) error {
		for shard := range topology.ShardID(topology.MaxShards) {
			// A node that left for space has run beside its leaders. It gives up its tail like any follower, or its disk would stay full.
			l, err := store.ReadLineage(log, state, shard, codec.NewestFormat, !d.Metadata.HandedOver)
			if err != nil {
				return err
			}
			if l.Index > 1 { // a new log starts after index 1
				all[shard] = &l
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// compare reports whether the running replicas have all quarantined entries, or whether that can never be shown. Neither holds while a
// shard is missing or lags. Any replica's word counts, because it has applied only committed entries.
func (old lineages) compare(running []host.Total) (contained, mayHaveForked bool) {
	found := 0
	for _, t := range running {
		var current store.Lineage
		switch own := old[t.Shard]; {
		case own == nil:
		case codec.Read(t.Lineage, &current) != nil || current.Index == 0:
		case own.Contradicts(&current), !current.Remembers(own.Term):
			return false, true
		case current.Index >= own.Index && current.Term >= own.Term:
			found++
		}
	}
	return found == len(old), false
}
