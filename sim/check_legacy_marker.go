package sim

import (
	"encoding/json"

	"sqsd/model"
	"sqsd/node/daemon"
	"sqsd/node/disk"
	shardstore "sqsd/node/store"
	"sqsd/sim/internal/engine"
)

// checkLegacyMarker presents a node's directory as releases up to 0.4.0 leave it: the marker has neither a checksum nor a copy in the log.
// An upgrade must accept the true shard count, whatever splits have followed, and reject one that the cluster has never had.
func checkLegacyMarker(p *process) {
	resolve := func(shards int) error {
		m := p.marker
		m.Format, m.Shards = 1, shards
		file, _ := json.Marshal(m)
		_, _, err := daemon.MarkerEvidence{
			File: file, Log: legacyStore{p.disk.Log.Visible}, State: func() disk.Reader { return legacyStore{p.disk.State.Visible} },
		}.Resolve()
		return err
	}
	c := &p.world.plan.cluster
	if err := resolve(c.first()); err != nil {
		engine.Violate(model.Durable, "", "node %d would reject its intact marker after an upgrade: %v", p.id, err)
	}
	if resolve(c.shards+1) == nil {
		engine.Violate(model.NoSilentCorruption, "", "node %d would accept a marker with %d shards after an upgrade, but its data has %d",
			p.id, c.shards+1, c.first())
	}
}

// legacyStore is an intact store without a copy of the marker.
type legacyStore struct{ disk.Reader }

func (legacyStore) Gaps() int { return 0 }

func (s legacyStore) Get(key []byte) ([]byte, error) {
	if string(key) == shardstore.MarkerKey {
		return nil, disk.ErrNotFound
	}
	return s.Reader.Get(key)
}
