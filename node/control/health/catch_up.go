package health

import (
	"sqsd/node/control/survey"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// CatchUp is a replica that is far behind its leader. It is part of the admin API.
type CatchUp struct {
	Shard           topology.ShardID `json:"shard"`
	Node            topology.NodeID  `json:"node"`
	replica.CatchUp `json:",inline"`
	// MissingSpace is how many more bytes of free disk space the node needs before its snapshot continues.
	MissingSpace uint64 `json:"diskBytesMissing,omitzero"`
}

// Progress describes the bytes, rate and remaining time.
func (c CatchUp) Progress() string { return survey.DescribeCatchUp(c.CatchUp, c.MissingSpace) }

// CatchUps returns the catch-ups in progress, by shard.
func (s *Survey) CatchUps() (all []CatchUp) {
	for _, g := range s.view.Groups {
		for _, id := range s.view.Members {
			if c, missingSpace, found := g.CatchUp(id); found {
				all = append(all, CatchUp{g.Shard, id, c, missingSpace})
			}
		}
	}
	return all
}
