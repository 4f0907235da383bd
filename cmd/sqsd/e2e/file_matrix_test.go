package e2e

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var wholeFileMatrix = flag.Bool("file-matrix", false, "run every cell of TestFileMatrix instead of a sample")

// sampledCells run by default, with a peer down. They damage the newest file of a kind.
var sampledCells = map[string][]string{"older": {"log/N.seg", "sqsd.json"}, "truncated": {"state/N.sst", "state/MANIFEST-N"}}

// TestFileMatrix damages each file of one node in each way. -v shows the outcome of every cell.
func TestFileMatrix(t *testing.T) {
	skipIfShort(t)
	for _, column := range []struct {
		name     string
		size     int
		peerDown bool
		run      func(*matrixCell, *testing.T)
	}{
		{"peer_down", 3, true, (*matrixCell).runWithPeerDown},
		{"peers_up", 3, false, (*matrixCell).runCluster},
		{"single_node", 1, false, (*matrixCell).runSingleNode},
	} {
		for _, how := range []string{"deleted", "truncated", "emptied", "flipped", "older"} {
			if *wholeFileMatrix || (column.peerDown && sampledCells[how] != nil) {
				t.Run(column.name+"/"+how, func(t *testing.T) {
					t.Parallel()
					newMatrixFixture(t, column.size, column.peerDown).eachCell(t, how, column.run)
				})
			}
		}
	}
}

// damaged returns the damaged content of one of the victim's files, or nil if it is deleted.
func (f *matrixFixture) damaged(name, how string) []byte {
	data := append([]byte{}, f.dirs[victimNode][name]...)
	middle := len(bytes.TrimRight(data, "\x00")) / 2 // segments end with padding
	switch how {
	case "deleted":
		return nil
	case "truncated":
		return data[:middle]
	case "emptied":
		return data[:0]
	case "older":
		return f.olderVersion(name)
	}
	if len(data) > 0 {
		data[middle] ^= 1
	}
	return data
}

func (f *matrixFixture) eachCell(t *testing.T, how string, run func(*matrixCell, *testing.T)) {
	files := f.dirs[victimNode]
	names := slices.Sorted(maps.Keys(files))
	if !*wholeFileMatrix {
		names = nil
		for _, kind := range sampledCells[how] {
			names = append(names, files.ofKind(kind)[0])
		}
	}
	for _, name := range names {
		kind, content := fileKind(name), f.damaged(name, how)
		if content != nil && bytes.Equal(content, files[name]) {
			continue // for example, an empty file can only be deleted
		}
		age := slices.Index(files.ofKind(kind), name)
		t.Run(fmt.Sprintf("%s-%d", strings.ReplaceAll(kind, "/", "-"), age), func(t *testing.T) {
			for i, dir := range f.Dirs {
				must(t, os.RemoveAll(dir))
				f.dirs[i].write(t, dir)
			}
			change(t, filepath.Join(f.Dirs[victimNode], name), func([]byte) []byte { return content })
			run(&matrixCell{f.membership, make([]*child, len(f.dirs)), f.sent}, t)
		})
	}
}

// matrixCell is a copy of a fixture with one damaged file.
type matrixCell struct {
	*membership
	nodes []*child
	sent  sequences
}

const rejoinMessage = "local data is unusable"

func (c *matrixCell) launch(t *testing.T, nodes ...int) {
	for _, i := range nodes {
		if c.nodes[i] == nil {
			c.nodes[i] = launchMatrixNode(t, c.membership, i)
		}
	}
}

// runWithPeerDown lets the victim and the stale node meet first. They must serve, or the victim must say why it does not.
func (c *matrixCell) runWithPeerDown(t *testing.T) {
	c.launch(t, victimNode, staleNode)
	c.sendReplicated(t, func() bool { return c.nodes[victimNode].hasLogged(rejoinMessage) })
	c.runCluster(t)
}

func (c *matrixCell) runCluster(t *testing.T) {
	c.launch(t, victimNode, intactNode, staleNode)
	c.sendReplicated(t, func() bool { return false })
	must(t, c.sent.consume(t, c.nodes[staleNode]))
	waitHealed(t, c.nodes)
	c.sendReplicated(t, func() bool { return false })
	t.Logf("rejoined: %t", c.nodes[victimNode].hasLogged(rejoinMessage))
}

// sendReplicated sends a message to each shard, unless giveUp holds first. Two nodes must have it when it is acknowledged.
func (c *matrixCell) sendReplicated(t *testing.T, giveUp func() bool) {
	for shard, n := range c.sent {
		eventually(t, func() bool {
			must(t, c.nodes[victimNode].Err())
			return giveUp() || c.sent.trySend(t, c.nodes[staleNode], shard)
		})
		id := sequenceID(shard, n)
		lacking := slices.DeleteFunc(slices.Clone(c.Dirs), func(dir string) bool { return c.sent[shard] == n || logContains(dir, id) })
		if len(lacking) > 1 {
			t.Errorf("%s was acknowledged, but is not in %q", id, lacking)
		}
	}
}

// logContains searches a node's segments, and then the place to which a rejoin may have moved them meanwhile.
func logContains(dir, text string) bool {
	for _, pattern := range []string{"log/*.seg", "log/*.log", "log/*.seg", "set-aside/log/*.seg"} {
		names, _ := filepath.Glob(filepath.Join(dir, pattern))
		for _, name := range slices.Backward(names) {
			if data, _ := os.ReadFile(name); bytes.Contains(data, []byte(text)) {
				return true
			}
		}
	}
	return false
}

// runSingleNode requires all messages, a report of the affected queues, or a refusal that names the remedy.
func (c *matrixCell) runSingleNode(t *testing.T) {
	said, code := runCLI(t, "check", c.Dirs[victimNode])
	c.launch(t, victimNode)
	server := c.nodes[victimNode]
	lost := c.sent.consume(t, server)
	switch {
	case lost == nil:
		t.Log("kept everything")
	case code == exitOK:
		t.Errorf("%v\nsqsd check had found nothing: %s", lost, said)
	case server.Err() != nil && server.hasLogged("sqsd export"):
		t.Log("refused to start")
	case server.Err() == nil && server.hasLogged("corruption affected a queue"):
		t.Log("reported a loss")
	default:
		t.Error(lost)
	}
}

// waitHealed waits until the cluster's own verdict is healthy, which needs all replicas caught up and no rejoin in progress.
func waitHealed(t *testing.T, nodes []*child) {
	t.Helper()
	var said string
	defer func() {
		if t.Failed() {
			t.Log(said)
		}
	}()
	eventually(t, func() bool {
		for _, c := range nodes {
			must(t, c.Err())
		}
		var code int
		said, code = runCLI(t, "status", "--wait", "1s", "--data-dir", nodes[victimNode].dir)
		return code == exitOK
	})
}
