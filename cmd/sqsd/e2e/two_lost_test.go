package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/server/admin"
)

func TestLossOfTwoNodesStopsOnlyTheShardsThatTheyShare(t *testing.T) {
	skipIfShort(t)
	m, nodes := startPlaced(t, 5, 5, "--replace-after", "2s")
	const queues = 20
	for i := range queues {
		send(t, nodes[0].client(), createQueue(t, nodes[0].client(), fmt.Sprint("q", i)), "x")
	}
	m.waitControlGroup(t, 1)
	stopped, name := nodes[0].shardList(t, "--list")[0], ""
	for i := 0; name == ""; i++ {
		if q := fmt.Sprint("q", i); nodes[0].shardList(t, "--queue", q)[0].ID == stopped.ID {
			name = q
		}
	}
	survivor := nodes[stopped.Voters[0]-1]
	for _, id := range stopped.Voters[1:] {
		nodes[id-1].end(t, os.Kill)
	}

	saved := 0
	t.Run("the other shards are repaired without shard 0", func(t *testing.T) {
		eventually(t, func() bool {
			shards := survivor.shardList(t, "--list")
			saved = 0
			for _, s := range shards {
				if s.State == admin.Healthy {
					saved += s.Queues
				}
			}
			isWeak := func(s admin.ShardStatus) bool { return s.State == admin.UnderReplicated }
			return shards[stopped.ID].State == admin.Unavailable && !slices.ContainsFunc(shards, isWeak)
		})
	})
	t.Run("a partial backup has the other queues", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "backup.jsonl")
		said, code := survivor.archiveCommand(t, "backup", file, "--partial")
		for _, want := range []string{
			fmt.Sprintf("wrote %s and %s", english.Plural(saved, "queue", ""), english.Plural(saved, "message", "")),
			fmt.Sprintf("shard %d is missing", stopped.ID), `"` + name + `"`,
		} {
			if code != exitFailed || !strings.Contains(said, want) {
				t.Errorf("exit code %d and %q, want %q", code, said, want)
			}
		}
		said, code = start(t, "--data-dir", t.TempDir()).archiveCommand(t, "import", file)
		if code != exitFailed || !strings.Contains(said, "the backup is partial") ||
			!strings.Contains(said, fmt.Sprintf("%d new messages", saved)) {
			t.Errorf("import: exit code %d and %q", code, said)
		}
	})
}
