package recovery

import (
	"testing"

	"sqsd/node"
	"sqsd/node/controller"
)

func TestEmptyShard0StillNamesTheControlGroup(t *testing.T) {
	s := survey{registry: &controller.Registry{Version: 7, Control: []node.NodeID{1, 2, 3, 4, 5}}}
	got, err := controller.DecodeRegistry(new(s.initialRegistry(group{outside(1)})))
	if err != nil || got.Home() != node.ControlShard {
		t.Errorf("shard 0 stores %+v, %v; want a registry that names the control group", got, err)
	}
}
