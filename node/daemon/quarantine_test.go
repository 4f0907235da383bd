package daemon

import (
	"errors"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/disk"
	"sqsd/node/host"
	"sqsd/node/identity"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
)

func TestQuarantineDecision(t *testing.T) {
	const recoveredTerm = 2_000_000_001 // follows a recovery that fenced two nodes
	type facts = quarantineFacts
	for name, c := range map[string]struct {
		change     func(*facts)
		keep, drop bool
	}{
		"healthy cluster":          {change: func(*facts) {}, drop: true},
		"shard without a quorum":   {change: func(f *facts) { f.shards = nil }},
		"handed over":              {change: func(f *facts) { f.shards, f.handedOver = nil, true }, drop: true},
		"handed over, then lost":   {change: func(f *facts) { f.shards, f.handedOver, f.lost = nil, true, []topology.NodeID{3} }, keep: true},
		"stale registry":           {change: func(f *facts) { f.registry.Nodes = nil }},
		"unfinished recovery":      {change: func(f *facts) { f.shards[1].Term = recoveredTerm }},
		"owner survived recovery":  {change: func(f *facts) { f.shards[1].Term, f.lost = recoveredTerm, []topology.NodeID{1, 2} }, drop: true},
		"owner declared lost":      {change: func(f *facts) { f.shards[1].Term, f.lost = recoveredTerm, []topology.NodeID{2, 3} }, keep: true},
		"unknown owner":            {change: func(f *facts) { f.owner = 0 }, drop: true},
		"unknown owner, recovered": {change: func(f *facts) { f.owner, f.lost = 0, []topology.NodeID{1} }, keep: true},
		"shard restarted empty":    {change: func(f *facts) { f.shards[1].AwaitsImport = true }, keep: true},
	} {
		shard := host.Total{Status: replica.Status{Term: 5, Format: codec.NewestFormat}}
		f := facts{self: 7, owner: 3, registry: &controller.Registry{Nodes: []controller.Node{{ID: 7}}}, shards: []host.Total{shard, shard}}
		c.change(&f)
		if keep, drop := f.isBypassed(), f.isRedundant(); keep != c.keep || drop != c.drop {
			t.Errorf("%s: keep %v, drop %v, want %v and %v", name, keep, drop, c.keep, c.drop)
		}
	}
}

func TestQuarantineWaitsForReplicaWithItsEntries(t *testing.T) {
	at := func(shard topology.ShardID, term, index uint64) host.Total {
		lineage := codec.Append(nil, &store.Lineage{Term: term, Index: index})
		return host.Total{Status: replica.Status{Shard: shard, Applied: index}, Lineage: lineage}
	}
	for name, c := range map[string]struct {
		running host.Total
		want    bool
	}{
		"equal":           {at(1, 5, 100), true},
		"ahead":           {at(1, 6, 200), true},
		"lagging":         {at(1, 5, 99), false},
		"earlier term":    {at(1, 4, 200), false},
		"empty or failed": {at(1, 0, 0), false},
		"another shard":   {at(0, 5, 100), false},
	} {
		if contained, forked := (lineages{1: {Term: 5, Index: 100}}).compare([]host.Total{c.running}); contained != c.want || forked {
			t.Errorf("%s: contained %t, forked %t", name, contained, forked)
		}
	}
}

func TestQuarantineKeptAtRejoin(t *testing.T) {
	member, next := Metadata{Node: 3, BootstrapMembers: []topology.NodeID{1, 2, 3}}, Metadata{Node: 4, Predecessors: []topology.NodeID{3}}
	for name, c := range map[string]struct {
		failure   error
		old, next Metadata
		served    bool
		want      string
	}{
		"corrupt store":                 {disk.ErrCorrupt, member, next, true, ""},
		"declared lost":                 {identity.ErrDeclaredLost, member, next, true, keptForRecovery},
		"empty disk":                    {identity.ErrDataLost, member, next, false, ""},
		"second bootstrap":              {identity.ErrDataLost, member, next, true, keptForBootstrap},
		"old ID never assigned":         {disk.ErrCorrupt, Metadata{Node: 6}, next, true, keptForOrigin},
		"corrupt metadata":              {disk.ErrCorrupt, Metadata{}, next, true, ""},
		"corrupt metadata, new address": {disk.ErrCorrupt, Metadata{}, Metadata{Node: 4}, true, keptForOrigin},
	} {
		if got := reasonToKeep(c.failure, c.old, c.next, c.served); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// metadataDir records the latest metadata, or fails with err.
type metadataDir struct {
	Directory
	metadata Metadata
	err      error
}

func (d *metadataDir) UpdateMetadata(m Metadata) error {
	d.metadata = m
	return d.err
}

func TestMetadataUpdatesAccumulate(t *testing.T) {
	var s storedMetadata
	dir := &metadataDir{}
	err := errors.Join(s.update(dir, func(m *Metadata) { m.KeepQuarantine = true }), s.update(dir, func(m *Metadata) { m.Leaving = true }))
	if err != nil || !dir.metadata.KeepQuarantine || !dir.metadata.Leaving {
		t.Errorf("stored %+v, error %v", dir.metadata, err)
	}
}

// Otherwise a retried recovery would proceed although the mark is not durable.
func TestMetadataUnchangedAfterFailedUpdate(t *testing.T) {
	var s storedMetadata
	err := s.update(&metadataDir{err: disk.ErrNoSpace}, func(m *Metadata) { m.KeepQuarantine = true })
	if !errors.Is(err, disk.ErrNoSpace) || s.get().KeepQuarantine {
		t.Errorf("metadata %+v, error %v", s.get(), err)
	}
}

func TestQuarantineOlderThanTheTermHistoryIsKept(t *testing.T) {
	for term, want := range map[uint64]bool{5 + 63: false, 5 + 64: true} {
		running := host.Total{Lineage: codec.Append(nil, &store.Lineage{Term: term, Index: 900})}
		if contained, keep := (lineages{0: {Term: 5, Index: 100}}).compare([]host.Total{running}); contained == want || keep != want {
			t.Errorf("term %d: contained %t, kept %t", term, contained, keep)
		}
	}
}
