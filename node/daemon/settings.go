package daemon

import (
	"time"

	"sqsd/node"
	"sqsd/node/settings"
)

// openSettings adds the replicas' limits to the node's vote, and loads the cluster's settings.
func (d *Daemon) openSettings(replica *node.Config) error {
	replica.Settings = d.Settings
	replica.Account = d.cfg.Account
	replica.Region = d.cfg.Region
	d.Settings.Configure(func(own *settings.Local) {
		own.MaxQueueBytes = replica.MaxQueueBytes
		own.DeletedQueueWindow = time.Duration(replica.Limits.DeletedQueueWindow) * time.Millisecond
		own.PurgeWindow = time.Duration(replica.Limits.PurgeWindow) * time.Millisecond
	})

	cfg := settings.Config{
		Self: d.Marker.Node, Timeout: replica.CallTimeout, Fail: d.cfg.Fail,
		// The host and the reconciler exist by the time the event loops run.
		Wake:  func() { d.Host.Wake() },
		Nodes: func() (all, reached []node.NodeID) { return d.Members.Electorate() },
		Ask:   func(to node.NodeID, round uint64, m settings.Message) { d.Members.AskForVote(to, round, m) },
	}
	if d.cfg.Address != "" {
		cfg.Log = d.disk.Log(func(completion func()) { completion() })
	}
	return d.Settings.Open(cfg)
}

// fetchLegacyVote takes the vote of an earlier release from its report. If that fails, the agreement asks again.
func (d *Daemon) fetchLegacyVote(from node.NodeID, round uint64) {
	d.rt.Go(func() {
		ctx, cancel := d.rt.WithTimeout(d.running, ReportTimeout, nil)
		defer cancel()
		if report, err := d.detailsOf(ctx, from); err == nil && len(report) > 0 {
			// An event loop never runs after the log store is closed.
			d.Host.Post(func() { d.Settings.Receive(from, round, settings.Message{Vote: settings.LegacyVote(report)}) })
		}
	})
}
