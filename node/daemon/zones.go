package daemon

import (
	"cmp"
	"slices"

	"sqsd/node/topology"
)

// zoneOf returns a node's zone, or "" if it has none or that is not known yet. It does not block.
//
// The registry decides, so that all nodes agree. But it reaches them seconds apart, and a node that did not know its own zone meanwhile
// would hand back the leadership that it has just been given.
func (d *Daemon) zoneOf(id topology.NodeID) string {
	registered := ""
	if d.openedAt.Load() != nil { // the first replicas open before the reconciler exists
		registered = d.Members.ZoneOf(id)
	}
	if id == d.Metadata.Node {
		return cmp.Or(registered, d.cfg.Zone)
	}
	return registered
}

// leaderZoneOf implements replica.Config.LeaderZoneOf.
func (d *Daemon) leaderZoneOf(id topology.NodeID) string {
	zone := d.zoneOf(id)
	if !slices.Contains(d.Settings.View().LeaderZones, zone) {
		return ""
	}
	return zone
}

func (d *Daemon) inLeaderZone(id topology.NodeID) bool { return d.leaderZoneOf(id) != "" }
