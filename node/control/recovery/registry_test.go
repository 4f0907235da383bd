package recovery

import (
	"testing"

	"sqsd/node/control/controller"
	"sqsd/node/topology"
)

func TestEmptyShard0StillNamesTheControlGroup(t *testing.T) {
	s := inventory{registry: &controller.Registry{Version: 7, Control: []topology.NodeID{1, 2, 3, 4, 5}}}
	got, err := controller.DecodeRegistry(new(s.registryFor(group{outside(1)})))
	if err != nil || got.Home() != topology.ControlShard {
		t.Errorf("shard 0 stores %+v, %v; want a registry that names the control group", got, err)
	}
}

func TestRolledBackShard0NamesTheControlGroup(t *testing.T) {
	s := inventory{registry: &controller.Registry{Version: 2, Control: []topology.NodeID{4}}}
	record := s.registryFor(group{voter(4, 9, 1, 2, 4)})
	got, err := controller.DecodeRegistry(&record)
	if err != nil || got.Home() != topology.ControlShard || record.Version <= s.registry.Version {
		t.Errorf("shard 0 stores %+v as version %d, %v; want a newer record that names the control group", got, record.Version, err)
	}
}

func TestEmptyShardDoesNotRestartOnARemovedNode(t *testing.T) {
	nodes := []controller.Node{{ID: 1, State: controller.Removed}, {ID: 2, State: controller.Leaving}, {ID: 3, State: controller.Active}}
	s := inventory{registry: &controller.Registry{Nodes: nodes}, groups: []group{{outside(1), outside(2), outside(3)}}}
	if s.preferActiveNodes(); s.groups[0].best().node() != 3 {
		t.Errorf("the shard restarts on node %d", s.groups[0].best().node())
	}
}
