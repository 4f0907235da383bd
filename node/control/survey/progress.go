package survey

import (
	"fmt"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// CatchUp returns the progress of a member, and the disk space for which its snapshot waits. found is false if the leader reports none.
func (g *Group) CatchUp(id topology.NodeID) (c replica.CatchUp, missingSpace uint64, found bool) {
	c, found = g.Replicas[g.Reporter].CatchUps[id]
	if g.view.Responds(id) {
		missingSpace = g.view.Reports[id].MissingSpace[g.Shard]
	}
	return c, missingSpace, found
}

// Progress describes a member's catch-up as a suffix in parentheses, or returns "".
func (g *Group) Progress(id topology.NodeID) string {
	if c, missingSpace, found := g.CatchUp(id); found {
		return " (" + DescribeCatchUp(c, missingSpace) + ")"
	}
	return ""
}

// DescribeCatchUp describes the bytes, rate and remaining time of a catch-up.
func DescribeCatchUp(c replica.CatchUp, missingSpace uint64) string {
	if missingSpace > 0 {
		return fmt.Sprintf("snapshot, waiting for %d MiB more free disk space", (missingSpace-1)>>20+1)
	}

	source := "log"
	left := "not gaining on the leader"
	if c.Snapshot {
		source = "snapshot"
	}
	if c.Seconds > 0 {
		left = fmt.Sprintf("about %v left", time.Duration(c.Seconds)*time.Second)
	}
	return fmt.Sprintf("%s, %d of %d MiB at %.1f MiB/s, %s", source, c.Done>>20, (c.Done+c.Remaining)>>20, float64(c.Rate)/(1<<20), left)
}
