package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
)

// topicFile is in the form that "sqsd queue export" writes.
const topicFile = `- name: dead
- name: jobs
- topic: news
  attributes:
    DisplayName: News
  tags:
    team: a
  subscriptions:
    - queue: jobs
      attributes:
        FilterPolicy: '{"kind":["x"]}'
        RawMessageDelivery: true
      deadLetters: dead
- topic: orders.fifo
  attributes:
    ContentBasedDeduplication: true
`

func startWithTopics(t *testing.T, args ...string) *process {
	file := filepath.Join(t.TempDir(), "queues.yaml")
	must(t, os.WriteFile(file, []byte(topicFile), 0o600))
	return start(t, append([]string{"--test", "--queues", file}, args...)...)
}

func TestCLIListsShowsAndPublishes(t *testing.T) {
	p := startWithTopics(t)
	wantParts(t, p.runClient(t, exitOK, "topic", "list"), "news 1 jobs", "orders.fifo 0")
	wantParts(t, p.runClient(t, exitOK, "topic", "show", "news"), "DisplayName News", "tag team a", "subscription jobs arn:", `{"kind":["x"]}`)
	p.runClient(t, exitOK, "topic", "publish", "news", "filtered")
	p.runClient(t, exitOK, "topic", "publish", "news", "delivered", "--attribute", "kind=x")
	if got := bodies(receive(t, p.client(), new("jobs"), 10)); got != "delivered" {
		t.Errorf("received %q", got)
	}
	wantParts(t, p.runClient(t, 1, "topic", "publish", "none", "m"), "the topic does not exist")
}

func TestQueueExportIncludesTopics(t *testing.T) {
	if got := startWithTopics(t).runClient(t, exitOK, "queue", "export"); got != topicFile {
		t.Errorf("got\n%swant\n%s", got, topicFile)
	}
}

func TestDoctorAndMetricsReportRejectedCopies(t *testing.T) {
	p, _ := startTeam(t)
	topic := createTopic(t, p.topics("admin"), "news")
	subscribe(t, p.topics("admin"), topic, "q", nil)
	subscribe(t, p.topics("admin"), topic, "missing", nil)
	publish(t, p.topics("admin"), topic, "m")

	said, _ := p.tryUsers(t, "doctor")
	wantParts(t, said, "topic news: queue missing does not exist", "topic news: queue q has no policy that allows the topic")
	resp, err := p.http.Get(p.admin(t).endpoint + "/metrics/queues")
	must(t, err)
	wantParts(t, body(t, resp), `sqsd_topic_published_total{topic="news"} 1`, `sqsd_topic_deliveries_total{outcome="dropped",topic="news"} 2`,
		`sqsd_topic_subscriptions{topic="news"} 2`)
}

func TestAccessTestExplainsATopicPolicy(t *testing.T) {
	p, _ := startTeam(t)
	_, err := p.topics("admin").CreateTopic(t.Context(), &sns.CreateTopicInput{Name: new("news"), Attributes: map[string]string{
		"Policy": `{"Statement":{"Sid":"all","Effect":"Allow","Principal":"*","Action":"sns:Publish"}}`,
	}})
	must(t, err)
	wantParts(t, p.users(t, "access test --key operator --topic news --action PublishBatch"), "allowed:",
		"of the topic policy allows sns:Publish")
	wantParts(t, p.users(t, "access test --key operator --action ListTopics"), "denied: no policy allows sns:ListTopics")
}

func TestTargetedFaultHitsAPublish(t *testing.T) {
	p := startWithTopics(t)
	topic := createTopic(t, p.topics("any"), "alerts")
	subscribe(t, p.topics("any"), topic, "jobs", rawDelivery)
	for _, route := range []string{"fail?action=Publish&error=throttled", "lose?action=Publish&queue=alerts"} {
		if status, text := p.ask(t, http.MethodPost, route); status/100 != 2 {
			t.Fatal(text)
		}
	}
	for _, code := range []string{"ThrottlingException", "InternalError"} {
		_, err := p.topics("any").Publish(t.Context(), &sns.PublishInput{TopicArn: topic, Message: &code},
			func(o *sns.Options) { o.RetryMaxAttempts = 1 })
		wantRefused(t, err, code)
	}
	if got := bodies(receive(t, p.client(), new("jobs"), 10)); got != "InternalError" {
		t.Errorf("received %q, want only the message whose response was lost", got)
	}
	_, timelines := p.ask(t, http.MethodGet, "timelines")
	wantParts(t, timelines, "by topic alerts")
}

func TestOnlyTheSuccessfulEntriesOfAPublishBatchAreDelivered(t *testing.T) {
	p := startWithTopics(t, "--chaos", "1,by=body,partial=0.5")
	batch := &sns.PublishBatchInput{TopicArn: createTopic(t, p.topics("any"), "alerts")}
	subscribe(t, p.topics("any"), batch.TopicArn, "jobs", rawDelivery)
	for i := range 10 {
		id := new(fmt.Sprint(i))
		batch.PublishBatchRequestEntries = append(batch.PublishBatchRequestEntries, snstypes.PublishBatchRequestEntry{Id: id, Message: id})
	}
	out, err := p.topics("any").PublishBatch(t.Context(), batch)
	must(t, err)
	var want []string
	for _, e := range out.Successful {
		want = append(want, *e.Id)
	}
	got := strings.Fields(bodies(receive(t, p.client(), new("jobs"), 10)))
	if !slices.Equal(got, want) || len(want) == 0 || len(out.Failed) == 0 || len(want)+len(out.Failed) != 10 {
		t.Errorf("received %v; %v succeeded and %d failed", got, want, len(out.Failed))
	}
}
