package backup

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// pendingCopy returns a cluster in which a copy is on its way to the queue failed, with jobs as its dead-letter queue. Only the given
// queues allow the topic.
func pendingCopy(t *testing.T, allowing ...string) *testCluster {
	c := newTestCluster(t, 2)
	c.fill(failed, 0)
	c.fill(jobs, 0)
	c.grant(failed, "other")
	for _, name := range allowing {
		c.grant(name, news)
	}

	redrive := fmt.Sprintf(`{"deadLetterTargetArn":%q}`, wire.QueueARN("r", wire.DefaultAccount, jobs))
	c.do(&wire.CreateTopicRequest{Name: news})
	c.do(&wire.SubscribeRequest{
		TopicRef: wire.TopicRef{Name: news}, Protocol: "sqs", Endpoint: wire.QueueARN("r", wire.DefaultAccount, failed),
		SubscriptionChange: wire.SubscriptionChange{Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: redrive}}},
	})
	c.publish("a")
	return c
}

// wantCopies compares the queue of each message in a backup, followed by its source if it is a dead letter.
func wantCopies(t *testing.T, file []byte, want ...string) {
	t.Helper()
	var got []string
	_, err := Read(bytes.NewReader(file), Visitor{Message: func(m *queue.BackupMessage) error {
		got = append(got, strings.TrimSpace(m.Queue+" "+m.DeadLetterOf))
		return nil
	}})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestBackupSavesPendingCopyWhereThePoliciesSendIt(t *testing.T) {
	for _, test := range []struct{ allowing, want []string }{
		{[]string{failed, jobs}, []string{failed}},
		{[]string{jobs}, []string{jobs + " " + failed}},
		{nil, nil},
	} {
		c, o := pendingCopy(t, test.allowing...), Options{}
		o.AuthorizeCopy = c.authorize
		wantCopies(t, c.backup(o, 0, 1), test.want...)

		streamed, _, _ := c.streamed(o)
		wantCopies(t, []byte(streamed), test.want...)
	}
}

func TestBackupKeepsCopyThatItCannotJudge(t *testing.T) {
	c, o := pendingCopy(t), Options{}
	wantCopies(t, c.backup(o, 0, 1), failed)

	o.AuthorizeCopy = c.authorize
	o.Missing = []MissingShard{{Shard: 1}}
	wantCopies(t, c.backup(o, 0), failed)

	var stream, file bytes.Buffer // from a node that reports no policies
	if err := SendPart(&stream, strings.NewReader("[]"), c.machines[1:], Options{}); err != nil {
		t.Fatal(err)
	}
	o.Missing = nil
	if _, err := Write(&file, Header{}, []Part{Local(c.machines[:1], nil), Remote(&stream, &replyBuffer{})}, o); err != nil {
		t.Fatal(err)
	}
	wantCopies(t, file.Bytes(), failed)
}

func TestPendingCopyIsRestoredWithANewRetentionPeriod(t *testing.T) {
	c := newTestCluster(t, 2)
	c.now = c.now.Add(-10 * day)
	c.fill(failed, 0)
	c.grant(failed, news)
	c.do(&wire.CreateTopicRequest{Name: news})
	c.do(&wire.SubscribeRequest{
		TopicRef: wire.TopicRef{Name: news}, Protocol: "sqs", Endpoint: wire.QueueARN("r", wire.DefaultAccount, failed),
	})
	c.publish("a")

	c.now = time.Now()
	c.do(&wire.GetTopicAttributesRequest{TopicRef: wire.TopicRef{Name: news}}) // any entry advances the time

	got := newTestCluster(t, 2).restore(c.backup(Options{}, 0, 1), Selection{})
	if got.Counts != (Counts{Messages: 1, Stored: 1}) {
		t.Errorf("got %+v", got.Counts)
	}
}

func TestImportReportsCopiesThatTheirQueueDenies(t *testing.T) {
	c, partial, dryRun := pendingCopy(t), Options{}, Selection{DryRun: true}
	partial.Missing = []MissingShard{{Shard: 1}}
	files := [][]byte{c.backup(Options{}, 0, 1), c.backup(partial, 0)}
	for _, file := range files {
		wantNote(t, c.restore(file, dryRun).Problems, "queue "+failed+" does not allow topic "+news)
	}

	c.grant(failed, news)
	for _, file := range files {
		if got := c.restore(file, dryRun); got.Problems != nil || got.Messages != 1 {
			t.Errorf("with a grant: %+v", got)
		}
	}
}

func TestImportRestoresCopyWhoseGrantWasRevokedLater(t *testing.T) {
	c := pendingCopy(t, failed)
	file := c.backup(Options{}, 0, 1)
	c.grant(failed)
	if got := c.restore(file, Selection{}); got.Problems != nil || got.Messages != 1 {
		t.Errorf("got %+v", got)
	}
}

func TestSummaryBoundsThePoliciesOfAShard(t *testing.T) {
	const queues = 800
	c := newTestCluster(t, 2)
	policy := fmt.Sprintf(`{"Id":%q,"Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"}}`, strings.Repeat("x", 8000))
	for i := range queues {
		c.do(&wire.CreateQueueRequest{QueueName: fmt.Sprint("q", i), Attributes: pairs(wire.AttrPolicy, policy)})
	}

	all := c.machines[0].Summary().Queues
	if got := c.machines[0].Policies(); len(got) == 0 || len(got) == len(all) {
		t.Errorf("the summary has %d of %d policies, want the first ones", len(got), len(all))
	}
}
