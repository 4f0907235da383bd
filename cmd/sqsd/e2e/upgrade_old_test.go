package e2e

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/wire"
)

// restart replaces a node's process, which has ended, with a program that has the same arguments.
func (c *child) restart(t *testing.T, program string) *child {
	t.Helper()
	return startProgram(t, program, c.args...)
}

// queueResults has the acknowledged results of one queue.
type queueResults struct {
	url     *string
	visible map[string]string // bodies by message ID
	handles []*string         // of the messages in flight
}

// work sends messages, and then deletes some, releases some, and leaves some in flight.
func (l *queueResults) work(t *testing.T, c *sqs.Client) {
	for range 30 {
		body := rand.Text()
		sent, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: l.url, MessageBody: &body})
		must(t, err)
		l.visible[*sent.MessageId] = body
	}

	got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: l.url, MaxNumberOfMessages: 9, VisibilityTimeout: 3600})
	must(t, err)
	for three := range slices.Chunk(got.Messages, 3) {
		deleted, released, held := three[0], three[1], three[2]
		l.delete(t, c, deleted.ReceiptHandle)
		_, err = c.ChangeMessageVisibility(t.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: l.url, ReceiptHandle: released.ReceiptHandle})
		must(t, err)
		l.handles = append(l.handles, held.ReceiptHandle)
		delete(l.visible, *deleted.MessageId)
		delete(l.visible, *held.MessageId)
	}
}

func (l *queueResults) delete(t *testing.T, c *sqs.Client, handle *string) {
	_, err := c.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: l.url, ReceiptHandle: handle})
	must(t, err)
}

func (l *queueResults) verify(t *testing.T, c *sqs.Client) {
	wantCounters(t, c, l.url, len(l.visible), len(l.handles))
	for _, handle := range l.handles {
		l.delete(t, c, handle)
	}
	wantCounters(t, c, l.url, len(l.visible), 0)

	got := map[string]string{}
	for range (len(l.visible) + 9) / 10 {
		for _, m := range receive(t, c, l.url, 10) {
			got[*m.MessageId] = *m.Body
		}
	}
	if !maps.Equal(got, l.visible) {
		t.Errorf("received %v, want %v", got, l.visible)
	}
}

func TestOldReleaseClusterOpensAfterAKillWithAMemberLost(t *testing.T) {
	for _, version := range []string{"0.1.0", "0.7.0"} {
		t.Run(version, func(t *testing.T) {
			nodes := newMembership(t, 3).bootstrap(t, oldRelease(t, version).program, 3, 2)
			c := nodes[0].client()
			l := &queueResults{url: createQueue(t, c, "jobs"), visible: map[string]string{}}
			l.work(t, c)
			nodes[2].wantStop(t) // it must later catch up on entries of the old format
			l.work(t, c)
			nodes[0].end(t, os.Kill)
			nodes[1].end(t, os.Kill)

			nodes[1].restart(t, os.Args[0])
			lagging := nodes[2].restart(t, os.Args[0])
			lagging.waitReady(t)
			l.verify(t, lagging.client())
		})
	}
}

// The shard keeps its quorum, but the survivors are no majority of the nodes.
func TestOldReleaseClusterIsRecoveredAfterLosingHalfOfItsNodes(t *testing.T) {
	r := oldRelease(t, "0.7.0")
	m := newMembership(t, 4)
	nodes := m.bootstrap(t, r.program, 3, 1, "--replicas", "3")
	url := createQueue(t, nodes[0].client(), "jobs")
	send(t, nodes[0].client(), url, "a")
	spare := startProgram(t, r.program, m.JoinArgs(4, 1)...)
	spare.waitReady(t)
	m.waitPlaced(t, 1, 1, 1, 2, 3)
	for _, c := range append(nodes, spare) {
		c.end(t, os.Kill)
	}

	nodes[1].restart(t, os.Args[0])
	survivor := nodes[0].restart(t, os.Args[0])
	eventually(t, func() bool {
		said, code := survivor.tryUsers(t, "recover --lost 3,4 --yes")
		return code == exitOK && strings.Contains(said, "The recovery is complete")
	})
	if got := bodies(receive(t, survivor.client(), url, 1)); got != "a" {
		t.Errorf("received %q, want a", got)
	}
}

// Each node is the preferred leader of one shard, so the old nodes offer that shard to the new one.
func TestOldReleaseServesBesideANodeThatWasUpgradedByMistake(t *testing.T) {
	r := oldRelease(t, "0.7.0")
	nodes := newMembership(t, 3).bootstrap(t, r.program, 3, 3)
	kept := createQueue(t, nodes[1].client(), "kept")
	send(t, nodes[1].client(), kept, "a")
	l := startLoadOn(t, []*sqs.Client{nodes[1].client(oneAttempt), nodes[2].client(oneAttempt)},
		nameInShard("load%d", queueKey, 0, 3), 4, 4*waitLimit, nil)

	nodes[0].wantStop(t)
	mistaken := nodes[0].restart(t, os.Args[0])
	mistaken.waitLog(t, "stop all nodes")
	_, err := mistaken.client(oneAttempt).SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: kept, MessageBody: new("rejected")})
	wantParts(t, fmt.Sprint(err), "StatusCode: 503", "upgrade")
	if status, body := mistaken.get(t, "/health/ready"); status != http.StatusServiceUnavailable {
		t.Errorf("/health/ready responds with %d %s", status, body)
	}
	l.wantProgress(t)

	mistaken.wantStop(t)
	nodes[0] = mistaken.restart(t, r.program)
	nodes[0].waitReady(t)
	send(t, nodes[0].client(), kept, "b")
	l.finish(t)
	l.wantNoFailure(t, "at the old nodes")

	for _, c := range nodes {
		c.wantStop(t)
	}
	for i, c := range nodes {
		nodes[i] = c.restart(t, os.Args[0])
	}
	nodes[0].waitUpgraded(t)
	nodes[0].waitReady(t)
	if got := bodies(receive(t, nodes[0].client(), kept, 10)); got != "a b" {
		t.Errorf("received %q, want a and b", got)
	}
}

// The new node must win the election, because the old one lacks an entry.
func TestOldReleaseGetsLeadershipBackFromANodeThatWasUpgradedByMistake(t *testing.T) {
	r := oldRelease(t, "0.7.0")
	nodes := newMembership(t, 3).bootstrap(t, r.program, 3, 1)
	nodes[2].wantStop(t)
	url := createQueue(t, nodes[1].client(), "jobs")
	nodes[0].wantStop(t)
	nodes[1].wantStop(t)

	nodes[0].restart(t, os.Args[0])
	old := nodes[2].restart(t, r.program)
	old.waitHealth(t, "/health/leader", func(_ int, body string) bool { return strings.Contains(body, `"led":1`) })
	send(t, old.client(), url, "a")
}

// Only the metadata of format 6 and later has a checksum and a copy.
func TestOldReleaseMetadataWithTooManyShardsIsRejected(t *testing.T) {
	old := startProgram(t, oldRelease(t, "0.1.0").program, "--data-dir", shortDir(t), "--shards", "2")
	createQueue(t, old.client(), nameInShard("q%d", queueKey, 0, 2))
	old.wantStop(t)
	change(t, filepath.Join(old.dir, metadataName), func(data []byte) []byte {
		return bytes.Replace(data, []byte(`"shards": 2`), []byte(`"shards": 3`), 1)
	})

	_, said := try(t, onAnyPort([]string{"--data-dir", old.dir})...)
	wantParts(t, said, "it has 3 shards, but the data was created with 2", "recreate it as")
}

func TestOldReleaseTagsStayInactiveUntilTheyAreSetAgain(t *testing.T) {
	old := startProgram(t, oldRelease(t, "0.1.0").program, "--data-dir", shortDir(t), "--shards", "1")
	for s := range wire.QueueSettings() {
		create := &sqs.CreateQueueInput{QueueName: new(queueFor(s)), Tags: map[string]string{s.Name: s.Example}}
		if s.FIFOOnly {
			create.Attributes = map[string]string{"FifoQueue": "true"}
		}
		_, err := old.client().CreateQueue(t.Context(), create)
		must(t, err)
	}
	old.wantStop(t)

	p := start(t, "--data-dir", old.dir)
	g := p.consoleClient(t)
	for s := range wire.QueueSettings() {
		name := queueFor(s)
		tags := url.Values{"tag": {"team", s.Name}, "tag-value": {"a", s.Example}}
		g.sees("settings?name="+name, tags, http.StatusOK, "The changes were saved.")
		p.wantSetting(t, s, false, "an upgrade, and saving another tag")
		g.sees("queue?name="+name, nil, http.StatusOK, s.Name+" is not in effect")
		p.waitFinding(t, "sqsd queue set "+name+" --"+s.Flag())

		p.runQueue(t, exitOK, "set", name, "--tag", s.Name+"="+s.Example)
		p.wantSetting(t, s, true, "tagging again")
	}
}
