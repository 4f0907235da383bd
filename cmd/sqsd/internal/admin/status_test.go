package admin

import (
	"testing"

	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/host"
)

func TestLeaderZonesWaitForTheFormatOfEveryShard(t *testing.T) {
	for _, c := range []struct {
		zones   []string
		formats []node.Format
		want    bool
	}{
		{[]string{"a"}, []node.Format{codec.Format9, codec.Format9}, false},
		{[]string{"a"}, []node.Format{codec.Format8, codec.Format9}, true},
		{nil, []node.Format{codec.Format8}, false},
	} {
		s := Status{LeaderZones: c.zones}
		for _, format := range c.formats {
			s.addTotal(&host.Total{Status: node.Status{Format: format}})
		}
		if s.LeaderZonesWait != c.want {
			t.Errorf("zones %v in the formats %v: waiting is %t, want %t", c.zones, c.formats, s.LeaderZonesWait, c.want)
		}
	}
}
