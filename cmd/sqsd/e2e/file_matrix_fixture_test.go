package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

const matrixShards = 2

// The roles of the nodes, as indexes. A single-node server is the victim.
const victimNode, intactNode, staleNode = 0, 1, 2

// fileTree is the content of the regular files of a directory, by relative path.
type fileTree map[string][]byte

// walkFiles tolerates a running node, whose files come and go.
func walkFiles(t *testing.T, dir string, visit func(name string, data []byte)) {
	t.Helper()
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			var data []byte
			if data, err = os.ReadFile(filepath.Join(dir, name)); err == nil {
				visit(name, data)
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}))
}

func readFileTree(t *testing.T, dir string) fileTree {
	files := fileTree{}
	walkFiles(t, dir, func(name string, data []byte) { files[name] = data })
	return files
}

func (f fileTree) write(t *testing.T, dir string) {
	for name, data := range f {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
}

var fileNumbers = regexp.MustCompile(`[0-9][0-9a-f-]{2,}`)

// fileKind is a name without the numbers that differ between runs, such as "state/N.sst".
func fileKind(name string) string { return fileNumbers.ReplaceAllString(name, "N") }

// ofKind returns the names of one kind, newest first.
func (f fileTree) ofKind(kind string) []string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(name string) bool { return fileKind(name) != kind })
	slices.Reverse(names)
	return names
}

// sequences counts the acknowledged messages of one FIFO queue per shard. A send that has failed is repeated by the next one.
type sequences [matrixShards]int

func sequenceQueue(shard int) *string {
	return new(nameInShard("sequence-%d.fifo", queueKey, shard, matrixShards))
}

func sequenceID(shard, n int) string { return fmt.Sprintf("message-%d-%04d", shard, n) }

// sequenceBody makes some bodies large enough for a blob file.
func sequenceBody(shard, n int) string { return sequenceID(shard, n) + strings.Repeat(".", n%2*5000) }

func withoutRetries(o *sqs.Options) { o.RetryMaxAttempts = 1 }

func (s *sequences) trySend(t *testing.T, c *child, shard int) bool {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := c.client(withoutRetries).SendMessage(ctx, &sqs.SendMessageInput{
		QueueUrl: sequenceQueue(shard), MessageBody: new(sequenceBody(shard, s[shard])), MessageGroupId: new("all"),
		MessageDeduplicationId: new(sequenceID(shard, s[shard])),
	})
	if err == nil {
		s[shard]++
	}
	return err == nil
}

func (s *sequences) send(t *testing.T, c *child, each int) {
	for i := range each * matrixShards {
		eventually(t, func() bool { return s.trySend(t, c, i%matrixShards) })
	}
}

// consumeSequence empties a queue, and returns the bodies in the order of their first delivery. It returns early if the node exits.
func consumeSequence(t *testing.T, c *child, shard int) (got []string) {
	client, url := c.client(withoutRetries), sequenceQueue(shard)
	mayReturn := map[string]bool{} // by ID: received, but not known to be deleted
	eventually(t, func() bool {
		out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url, MaxNumberOfMessages: 10, VisibilityTimeout: 3})
		if err != nil {
			return c.Err() != nil || errors.As(err, new(*types.QueueDoesNotExist))
		}
		batch := &sqs.DeleteMessageBatchInput{QueueUrl: url}
		for _, m := range out.Messages {
			if !mayReturn[*m.MessageId] {
				got, mayReturn[*m.MessageId] = append(got, *m.Body), true
			}
			batch.Entries = append(batch.Entries, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
		}
		if len(batch.Entries) > 0 {
			if deleted, err := client.DeleteMessageBatch(t.Context(), batch); err == nil {
				for _, e := range deleted.Successful {
					delete(mayReturn, *e.Id)
				}
			}
			return false
		}
		q, err := client.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{
			QueueUrl: url, AttributeNames: []types.QueueAttributeName{"All"},
		})
		return err == nil && q.Attributes["ApproximateNumberOfMessages"] == "0" && q.Attributes["ApproximateNumberOfMessagesNotVisible"] == "0"
	})
	return got
}

// consume empties the queues, and returns an error unless they held exactly the acknowledged messages, in order.
func (s *sequences) consume(t *testing.T, c *child) (err error) {
	for shard, count := range s {
		var want []string
		for n := range count {
			want = append(want, sequenceBody(shard, n))
		}
		if got := consumeSequence(t, c, shard); !slices.Equal(got, want) {
			err = errors.Join(err, fmt.Errorf("%d messages were acknowledged in shard %d, but it delivered %.14s", count, shard, got))
		}
	}
	return err
}

// matrixFixture is the data of nodes that were killed, from which cells start. The nodes must keep their addresses,
// so the cells of one fixture run in turn.
type matrixFixture struct {
	*membership
	dirs    []fileTree
	earlier []fileTree // of the victim, oldest first
	sent    sequences
}

func launchMatrixNode(t *testing.T, m *membership, i int) *child {
	args := m.Args(i + 1)
	if len(m.Dirs) > 1 {
		args = m.BootstrapArgs(i+1, len(m.Dirs))
	}
	c := launch(t, append(args, "--shards", fmt.Sprint(matrixShards), "--admin-listen", "127.0.0.1:0")...)
	c.endpoint = "http://" + m.Clients[i]
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of node %d:\n%s", i+1, c.stderr)
		}
	})
	return c
}

// newMatrixFixture spreads messages over several segments, tables and blob files. The last ones are only in the logs, and with peerDown
// only in two of them.
func newMatrixFixture(t *testing.T, size int, peerDown bool) (f *matrixFixture) {
	eventually(t, func() bool {
		f = fillMatrixFixture(t, size, peerDown)
		return f.dirs[victimNode].hasSeveralFiles()
	})
	return f
}

func (f fileTree) hasSeveralFiles() bool {
	return len(f.ofKind("log/N.seg")) > 1 && len(f.ofKind("state/N.sst")) > 1
}

func fillMatrixFixture(t *testing.T, size int, peerDown bool) *matrixFixture {
	m := newMembership(t, size)
	f := &matrixFixture{membership: m}
	remember := func() { f.earlier = append(f.earlier, readFileTree(t, m.Dirs[victimNode])) }
	nodes := []*child{launchMatrixNode(t, m, victimNode)}
	nodes[victimNode].waitServing(t)
	remember()
	for i := 1; i < size; i++ {
		nodes = append(nodes, launchMatrixNode(t, m, i))
	}
	for _, c := range nodes {
		waitSegments(t, c.dir)
	}
	client := nodes[victimNode].client()
	for shard := range matrixShards {
		_, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{
			QueueName: sequenceQueue(shard), Attributes: map[string]string{"FifoQueue": "true"},
		})
		must(t, err)
	}
	restart := func() {
		f.sent.send(t, nodes[victimNode], 5)
		nodes[victimNode].wantStop(t) // writes a table
		nodes[victimNode] = launchMatrixNode(t, m, victimNode)
		nodes[victimNode].waitReady(t)
		remember()
	}
	for round := range 2 {
		restart()
		filler := createQueue(t, client, nameInShard(fmt.Sprint("filler", round, "-%d"), queueKey, 0, matrixShards))
		for range 17 { // fills a segment
			send(t, client, filler, strings.Repeat("z", 1_000_000))
		}
		_, err := client.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: filler})
		must(t, err)
	}
	for range 4 { // compactions merge the tables at times
		waitHealed(t, nodes)
		if remember(); f.earlier[len(f.earlier)-1].hasSeveralFiles() {
			break
		}
		restart()
	}
	waitHealed(t, nodes)
	if peerDown {
		nodes[staleNode].wantStop(t)
	}
	f.sent.send(t, nodes[victimNode], 10)
	for _, c := range nodes {
		must(t, c.Kill())
	}
	for _, dir := range m.Dirs {
		f.dirs = append(f.dirs, readFileTree(t, dir))
	}
	return f
}

// olderVersion returns the previous content of one of the victim's files. For a file that has never changed it returns that of its
// predecessor, or else the current content.
func (f *matrixFixture) olderVersion(name string) []byte {
	current := f.dirs[victimNode][name]
	all := fileTree{}
	for _, files := range append(slices.Clone(f.earlier), f.dirs[victimNode]) {
		for other, data := range files {
			if other <= name && !bytes.Equal(data, current) {
				all[other] = data
			}
		}
	}
	if names := all.ofKind(fileKind(name)); len(names) > 0 {
		return all[names[0]]
	}
	return current
}
