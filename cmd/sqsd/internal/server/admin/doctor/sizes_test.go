package doctor

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/control/health"
	"sqsd/node/topology"
)

func wantFinding(t *testing.T, f *Facts, part string) {
	t.Helper()
	if found := fmt.Sprint(Examine(f)); !strings.Contains(found, part) {
		t.Errorf("want %q in %s", part, found)
	}
}

func TestLowDiskAsksForEnoughSpaceToResume(t *testing.T) {
	for reserve, want := range map[uint64]string{50 << 20: "66 MiB required", 1 << 30: "1.3 GiB required", 2 << 30: "2.6 GiB required"} {
		f := well()
		f.Nodes[0].Report.LowDisk, f.Nodes[0].Report.DiskReserve = true, reserve
		f.addAtNode(health.LowDisk, "")
		wantFinding(t, f, want)
	}
}

func TestShortageNamesTheLargestQueuesOfItsNode(t *testing.T) {
	for _, isLow := range []bool{true, false} {
		f := well()
		f.Nodes[0].Report.LowDisk, f.Nodes[0].Report.DiskFree = isLow, 3<<30
		if isLow {
			f.addAtNode(health.LowDisk, "")
		}
		f.ShardList[7].Voters = []topology.NodeID{2, 3}
		f.QueueList = []admin.Queue{
			{Name: "a", Bytes: 1}, {Name: "b", Bytes: 1536}, {Name: "c", Bytes: 5 << 30}, {Name: "d", Bytes: 2},
			{Name: "elsewhere", Bytes: 9 << 30, Shard: 7},
		}
		wantFinding(t, f, "the largest queues with sqsd queue clients: c (5.0 GiB), b (1.5 KiB), d (2 B) ")
	}
}

func TestFullDeadLetterQueueNamesItsSources(t *testing.T) {
	f := well()
	f.QueueList[1].Bytes, f.QueueList[1].MaxBytes = 6<<20, 5<<20
	wantFinding(t, f, "dead: 6.0 MiB of 5.0 MiB, so the queues whose dead letters it takes reject sends too (jobs)")
}
