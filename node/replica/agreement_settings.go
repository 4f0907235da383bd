package replica

import (
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/settings"
)

// A replica runs with the cluster's settings instead of its node's, and does not serve as leader until they are confirmed.

// Effective returns the configuration with the cluster's current settings.
func (c Config) Effective() Config {
	if c.Settings == nil {
		return c
	}

	v := c.Settings.View()
	c.Account, c.Region = v.Account, v.Region
	c.MaxQueueBytes = v.MaxQueueBytes
	c.Limits.DeletedQueueWindow, c.Limits.PurgeWindow = v.DeletedQueueWindow.Milliseconds(), v.PurgeWindow.Milliseconds()

	switch v.Access {
	case settings.Unsigned, settings.Signed:
		c.AuthorizeCopy = nil
	case settings.Audited, settings.Enforced:
		c.AcceptDenied = v.Access == settings.Audited
	}
	return c
}

// followSettings switches to the latest settings. It is called at the start of every Advance.
func (r *Replica) followSettings() {
	if r.cfg.Settings == nil {
		return
	}
	if r.awaitsSettings() {
		r.cfg.Settings.Poll(r.members.IsOnly(r.cfg.Node) && !r.mayLeadAbandonedCopy())
	}

	if v := r.cfg.Settings.View(); v != r.settings {
		r.settings = v
		r.cfg = r.configured.Effective()
		r.machine.SetDefaultNamespace(r.cfg.namespace())
		if r.lead.leading && !r.lead.ready {
			r.afterApply() // it may have waited only for the settings
		}
	}
}

// tickSettings drives the node's agreement from shard 0, whose replica is open on every node.
func (r *Replica) tickSettings() {
	if r.cfg.Settings != nil && r.cfg.Shard == 0 {
		r.cfg.Settings.Poll(false)
	}
}

func (r *Replica) awaitsSettings() bool {
	return r.cfg.Settings != nil && (r.settings == nil || !r.settings.Confirmed)
}

// needsSettingsFor reports whether a message must be dropped, because the node has never learned the cluster's settings, and would apply
// entries of an old format in its own namespace.
func (r *Replica) needsSettingsFor(m *raftpb.Message) bool {
	return len(m.GetEntries()) > 0 && r.settings != nil && !r.settings.Known && r.machine.Namespace().IsZero()
}
