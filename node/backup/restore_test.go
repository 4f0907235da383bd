package backup

import (
	"fmt"
	"testing"

	"sqsd/node/queue"
	"sqsd/wire"
)

func TestIndependentLinks(t *testing.T) {
	link := func(name, attribute string) queue.BackupQueue {
		return queue.BackupQueue{Name: name, Attributes: wire.Pairs{{Name: attribute}}}
	}
	var many []queue.BackupQueue
	for i := range 2 * queuesAtOnce {
		many = append(many, link(fmt.Sprint(i), wire.AttrRedrivePolicy))
	}
	for name, c := range map[string]struct {
		links []queue.BackupQueue
		want  int
	}{
		"independent":        {many, queuesAtOnce},
		"duplicate queue":    {[]queue.BackupQueue{many[0], many[1], many[0]}, 2},
		"mixed policy kinds": {[]queue.BackupQueue{many[0], link("dead", wire.AttrRedriveAllowPolicy), many[1]}, 1},
		"single link":        {many[:1], 1},
	} {
		if got := independentLinks(c.links); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
