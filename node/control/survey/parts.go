package survey

import (
	"context"

	"github.com/go-json-experiment/json"

	"sqsd/node/host"
	"sqsd/node/topology"
)

// Parts fetches two parts of a node's report. A node uses it to build its own report, and that of a peer whose response is late.
type Parts struct {
	Totals  func(context.Context, topology.NodeID) ([]host.Total, error)
	Details func(context.Context, topology.NodeID) ([]byte, error)
}

// Complete requests the parts that a node's report lacks. A part whose request fails stays missing, which makes the report incomplete.
func (p *Parts) Complete(ctx context.Context, id topology.NodeID, depth Depth, r *Report) {
	if r.Details == nil && depth == Detailed {
		r.Details, _ = p.Details(ctx, id)
	}
	if r.Shards == nil {
		if totals, err := p.Totals(ctx, id); err == nil {
			r.Shards = ReplicasOf(id, totals)
		}
	}
}

// Decode sets the condition of a report that has just been received.
func (r *Report) Decode(depth Depth) {
	var details struct {
		Condition `json:",inline"`
		LowDisk   bool `json:"diskShort"`
	}
	lacksDetails := depth == Detailed && json.Unmarshal(r.Details, &details) != nil
	r.Condition = details.Condition
	r.LowDisk = r.LowDisk || details.LowDisk
	r.Incomplete = r.Incomplete || lacksDetails || r.Self == nil || r.Shards == nil
}
