package health

import (
	"fmt"
	"time"

	"sqsd/node"
)

// CatchUp is a replica that is far behind its leader. It is part of the admin API. Leaders up to release 0.4.0 report none.
type CatchUp struct {
	Shard        node.ShardID `json:"shard"`
	Node         node.NodeID  `json:"node"`
	node.CatchUp `json:",inline"`
	// MissingSpace is how many more bytes of free disk space the node needs before its snapshot continues.
	MissingSpace uint64 `json:"diskBytesMissing,omitzero"`
}

// Progress describes the bytes, rate and remaining time.
func (c CatchUp) Progress() string {
	if c.MissingSpace > 0 {
		return fmt.Sprintf("snapshot, waiting for %d MiB more free disk space", (c.MissingSpace-1)>>20+1)
	}
	source, left := "log", "not gaining on the leader"
	if c.Snapshot {
		source = "snapshot"
	}
	if c.Seconds > 0 {
		left = fmt.Sprintf("about %v left", time.Duration(c.Seconds)*time.Second)
	}
	return fmt.Sprintf("%s, %d of %d MiB at %.1f MiB/s, %s", source, c.Done>>20, (c.Done+c.Remaining)>>20, float64(c.Rate)/(1<<20), left)
}

// CatchUps returns the catch-ups in progress, by shard.
func (s *Survey) CatchUps() (all []CatchUp) {
	for _, g := range s.groups {
		all = append(all, g.catchUps()...)
	}
	return all
}

func (g *group) catchUps() (all []CatchUp) {
	for _, lag := range g.lags {
		if lag.CatchUp != nil {
			all = append(all, CatchUp{g.Shard, lag.Node, *lag.CatchUp, g.missingSpace[lag.Node]})
		}
	}
	return all
}

// progress describes a member's catch-up. It returns "" if the leader reports none.
func (g *group) progress(id node.NodeID) string {
	for _, c := range g.catchUps() {
		if c.Node == id {
			return c.Progress()
		}
	}
	return ""
}

// withProgress appends the progress of a member's catch-up, if any, to a text.
func (g *group) withProgress(text string, id node.NodeID) string {
	if p := g.progress(id); p != "" {
		return text + " (" + p + ")"
	}
	return text
}
