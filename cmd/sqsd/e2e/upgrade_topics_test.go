package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/internal/server/admin"
)

// subscribeFIFO creates a FIFO topic in shard 0 of two, with a filtered subscription of a queue in shard 1.
func subscribeFIFO(t *testing.T, p *process) (topic, queue *string) {
	t.Helper()
	queue = new(nameInShard("jobs%d.fifo", queueKey, 1, 2))
	_, err := p.client().CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: queue, Attributes: map[string]string{"FifoQueue": "true"}})
	must(t, err)
	created, err := p.topics("any").CreateTopic(t.Context(), &sns.CreateTopicInput{
		Name:       new(nameInShard("orders%d.fifo", topicKey, 0, 2)),
		Attributes: map[string]string{"FifoTopic": "true", "ContentBasedDeduplication": "true", "DisplayName": "Orders"},
		Tags:       []snstypes.Tag{{Key: new("team"), Value: new("shop")}},
	})
	must(t, err)
	subscribe(t, p.topics("any"), created.TopicArn, *queue, map[string]string{
		"RawMessageDelivery": "true", "FilterPolicyScope": "MessageBody", "FilterPolicy": `{"n":[1,2,3]}`,
	})
	return created.TopicArn, queue
}

// publishNumber publishes to the topic of subscribeFIFO and returns the message ID.
func publishNumber(t *testing.T, p *process, topic *string, n int) string {
	t.Helper()
	in := &sns.PublishInput{TopicArn: topic, Message: new(fmt.Sprintf(`{"n":%d}`, n)), MessageGroupId: new("g")}
	out, err := p.topics("any").Publish(t.Context(), in)
	must(t, err)
	return *out.MessageId
}

// wantNumbers checks that the queue of subscribeFIFO gets each number that its filter accepts, once and in order.
func wantNumbers(t *testing.T, p *process, queue *string) {
	t.Helper()
	eventually(t, func() bool {
		n, _ := strconv.Atoi(visible(t, p.client(), *queue))
		return n >= 3
	})
	if got, want := bodies(receive(t, p.client(), queue, 10)), `{"n":1} {"n":2} {"n":3}`; got != want {
		t.Errorf("received %s, want %s", got, want)
	}
}

// The queue's only replica is down while the release accepts messages, so this version finds their copies pending in the topic's shard.
func TestUpgradeDeliversPendingCopies(t *testing.T) {
	r := previousRelease(t)
	m, settings := newMembership(t, 3), []string{"--replicas", "1", "--admin-listen", "127.0.0.1:0"}
	nodes := m.bootstrap(t, r.program, 3, 2, settings...)
	var s []admin.ShardStatus
	eventually(t, func() bool {
		s = nodes[0].shardList(t, "--list")
		return len(s) == 2 && len(s[0].Voters) == 1 && len(s[1].Voters) == 1 && s[0].Voters[0] != s[1].Voters[0]
	})
	source, target := nodes[s[0].Voters[0]-1], nodes[s[1].Voters[0]-1]
	topic, queue := subscribeFIFO(t, &source.process)
	target.end(t, os.Kill)
	first := publishNumber(t, &source.process, topic, 1)
	publishNumber(t, &source.process, topic, 2)
	source.end(t, os.Kill)

	source = startChild(t, source.args...)
	source.admin(t).waitHealth(t, "/status", func(_ int, body string) bool {
		var status admin.Status
		return json.Unmarshal([]byte(body), &status) == nil && len(status.Backlogs) == 1 && status.Backlogs[0].Copies == 2
	})
	startProgram(t, r.program, target.args...).waitReady(t)
	source.waitReady(t)
	if again := publishNumber(t, &source.process, topic, 1); again != first {
		t.Errorf("a duplicate has the message ID %s, want %s", again, first)
	}
	publishNumber(t, &source.process, topic, 9)
	publishNumber(t, &source.process, topic, 3)
	wantNumbers(t, &source.process, queue)
}
