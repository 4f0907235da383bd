package recovery

import (
	"testing"

	"sqsd/node"
	"sqsd/node/controller"
)

func TestEmptyShard0StillNamesTheControlGroup(t *testing.T) {
	s := survey{registry: &controller.Registry{Version: 7, Control: []node.NodeID{1, 2, 3, 4, 5}}}
	got, err := controller.DecodeRegistry(new(s.registryFor(group{outside(1)})))
	if err != nil || got.Home() != node.ControlShard {
		t.Errorf("shard 0 stores %+v, %v; want a registry that names the control group", got, err)
	}
}

func TestRolledBackShard0NamesTheControlGroup(t *testing.T) {
	s := survey{registry: &controller.Registry{Version: 2, Control: []node.NodeID{4}}}
	record := s.registryFor(group{voter(4, 9, 1, 2, 4)})
	got, err := controller.DecodeRegistry(&record)
	if err != nil || got.Home() != node.ControlShard || record.Version <= s.registry.Version {
		t.Errorf("shard 0 stores %+v as version %d, %v; want a newer record that names the control group", got, record.Version, err)
	}
}
