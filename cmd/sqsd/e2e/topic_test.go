package e2e

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestFilterChangeAppliesAtOnceOnEveryNode(t *testing.T) {
	nodes := startCluster(t)
	c, queue := nodes[0].topics("any"), createQueue(t, nodes[0].client(), "jobs")
	topic := createTopic(t, c, "news")
	subscription := subscribe(t, c, topic, "jobs", map[string]string{"RawMessageDelivery": "true", "FilterPolicyScope": "MessageBody"})
	for n, p := range nodes {
		_, err := c.SetSubscriptionAttributes(t.Context(), &sns.SetSubscriptionAttributesInput{
			SubscriptionArn: subscription, AttributeName: new("FilterPolicy"), AttributeValue: new(fmt.Sprintf(`{"n":[%d]}`, n)),
		})
		must(t, err)
		for i := range nodes {
			publish(t, nodes[(n+i+1)%3].topics("any"), topic, fmt.Sprintf(`{"n":%d}`, i))
		}
		if got, want := bodies(receive(t, p.client(), queue, 10)), fmt.Sprintf(`{"n":%d}`, n); got != want {
			t.Errorf("received %s, want %s", got, want)
		}
	}
}

func TestSubscribersGetEachMessageOnceWhileNodesAreKilled(t *testing.T) {
	skipIfShort(t)
	const perKill = 40
	m, queues := newMembership(t, 3), []string{"a", "b", "c", "d"}
	nodes := m.start(t, 3)
	topic := createTopic(t, nodes[0].topics("any"), "news.fifo") // deduplication makes every retry safe
	for _, name := range queues {
		createQueue(t, nodes[0].client(), name)
		subscribe(t, nodes[0].topics("any"), topic, name, rawDelivery)
	}
	var want []string
	for victim := range nodes {
		c, killed := nodes[(victim+1)%3].topics("any"), make(chan struct{})
		for i := range perKill {
			if i == perKill/2 {
				go func() { nodes[victim].Signal(syscall.SIGKILL); close(killed) }()
			}
			text := fmt.Sprint(len(want))
			_, err := c.Publish(t.Context(), &sns.PublishInput{
				TopicArn: topic, Message: &text, MessageGroupId: new("g"), MessageDeduplicationId: &text,
			})
			must(t, err)
			want = append(want, text)
		}
		<-killed
		nodes[victim].end(t)
		nodes[victim] = startChild(t, m.BootstrapArgs(victim+1, 3, "--shards", "3")...)
		nodes[victim].waitReady(t)
	}
	for _, name := range queues {
		var got []string
		for more := true; more && len(got) < len(want); {
			some := strings.Fields(bodies(receive(t, nodes[0].client(), &name, 10)))
			got, more = append(got, some...), len(some) > 0
		}
		if !slices.Equal(got, want) {
			t.Errorf("queue %s got %v, want %v", name, got, want)
		}
		wantCounters(t, nodes[0].client(), &name, 0, len(want))
	}
}

func TestEncryptedTopicsSurviveABackup(t *testing.T) {
	keys, file, dir := filepath.Join(t.TempDir(), "keys"), filepath.Join(t.TempDir(), "backup"), t.TempDir()
	must(t, os.WriteFile(keys, []byte(newEncryptionKey()), 0o600))
	args := []string{"--admin-listen", "127.0.0.1:0", "--encryption-keys", keys, "--shards", "2", "--data-dir"}
	source, message, subject, value := start(t, append(args, dir)...), rand.Text(), rand.Text(), rand.Text()
	source.waitReady(t)
	queue, topic := createQueue(t, source.client(), "jobs"), createTopic(t, source.topics("any"), "news")
	subscription := subscribe(t, source.topics("any"), topic, "jobs", map[string]string{"FilterPolicy": `{"k":[{"exists":true}]}`})
	input := &sns.PublishInput{TopicArn: topic, Message: &message, Subject: &subject,
		MessageAttributes: map[string]snstypes.MessageAttributeValue{
			"k": {DataType: new("String"), StringValue: &value},
		}}
	_, err := source.topics("any").Publish(t.Context(), input)
	must(t, err)
	if said, code := source.archiveCommand(t, "backup", file); code != exitOK {
		t.Fatal(said)
	}
	source.stop(t)
	if found := append(finds(t, dir, message, subject, value), finds(t, file, message, subject, value)...); len(found) > 0 {
		t.Errorf("found plaintext: %v", found)
	}

	target := start(t, append(args, t.TempDir())...)
	target.waitReady(t)
	target.wantImport(t, file, 1, 1, 0)
	publish(t, target.topics("any"), topic, "rejected by the filter")
	_, err = target.topics("any").Publish(t.Context(), input)
	must(t, err)
	wantCounters(t, target.client(), queue, 2, 0)
	for _, m := range receive(t, target.client(), queue, 10) {
		var got struct {
			Message, Subject, UnsubscribeURL string
			MessageAttributes                map[string]struct{ Value string }
		}
		must(t, json.Unmarshal([]byte(*m.Body), &got))
		if got.Message != message || got.Subject != subject || got.MessageAttributes["k"].Value != value ||
			!strings.HasSuffix(got.UnsubscribeURL, *subscription) {
			t.Errorf("received %s", *m.Body)
		}
	}
}

func TestPoliciesGovernPublishingAndDelivery(t *testing.T) {
	p, queue := startTeam(t)
	admin := p.topics("admin")
	topic, dead := createTopic(t, admin, "news"), createQueue(t, p.member("admin"), "dead")
	subscribe(t, admin, topic, "q", map[string]string{
		"RawMessageDelivery": "true", "RedrivePolicy": `{"deadLetterTargetArn":"` + queueARN("dead") + `"}`,
	})
	allowTopic := `{"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage",
		"Condition":{"ArnEquals":{"aws:SourceArn":"` + *topic + `"}}}`
	must(t, setPolicy(t, p.member("admin"), dead, allowTopic))

	_, err := p.topics("operator").Publish(t.Context(), &sns.PublishInput{TopicArn: topic, Message: new("denied")})
	wantRefused(t, err, "AuthorizationError")
	_, err = p.topics("operator").ListTopics(t.Context(), nil)
	wantRefused(t, err, "AuthorizationError")
	_, err = admin.SetTopicAttributes(t.Context(),
		&sns.SetTopicAttributesInput{TopicArn: topic, AttributeName: new("Policy"), AttributeValue: new(
			`{"Statement":{"Effect":"Allow","Principal":{"AWS":"arn:aws:iam::000000000000:user/operator"},"Action":"SNS:Publish"}}`)})
	must(t, err)

	publish(t, p.topics("operator"), topic, "refused")
	must(t, setPolicy(t, p.member("admin"), queue, allowTopic))
	publish(t, p.topics("operator"), topic, "allowed")
	got := bodies(receive(t, p.member("admin"), dead, 10)) + " " + bodies(receive(t, p.member("admin"), queue, 10))
	if got != "refused allowed" {
		t.Errorf("the dead-letter queue and the queue got %q", got)
	}
}

func TestSignatureIsValidOnlyForItsService(t *testing.T) {
	p, _ := startTeam(t)
	wantResponse(t, p.postForm(t, "/", "Action=ListTopics&Version=2010-03-31", "sqs"), http.StatusForbidden, "scoped to a valid service")
	wantResponse(t, p.postForm(t, "/", "Action=ListQueues", "sns"), http.StatusForbidden, "scoped to a valid service")
}

func TestResetWithKeepQueuesPreservesSubscriptions(t *testing.T) {
	p := start(t, "--test")
	queue, topic := createQueue(t, p.client(), "jobs"), createTopic(t, p.topics("any"), "news")
	subscribe(t, p.topics("any"), topic, "jobs", rawDelivery)
	publish(t, p.topics("any"), topic, "before")
	resp := p.postForm(t, "/_sqsd/reset?keep=queues", "", "")
	if text := body(t, resp); resp.StatusCode/100 != 2 {
		t.Fatal(text)
	}
	publish(t, p.topics("any"), topic, "after")
	got, err := p.client().ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, MaxNumberOfMessages: 10})
	if must(t, err); bodies(got.Messages) != "after" {
		t.Errorf("received %q without waiting, want after", bodies(got.Messages))
	}
}

func TestQueueFileCreatesAndUpdatesTopics(t *testing.T) {
	file := filepath.Join(t.TempDir(), "queues.yaml")
	write := func(filter string) {
		const list = "- topic: news\n  subscriptions: [{queue: jobs, attributes: {RawMessageDelivery: true, %s}}]\n"
		must(t, os.WriteFile(file, fmt.Appendf(nil, list, filter), 0o600))
	}
	write("FilterPolicy: {k: [v]}")
	p := start(t, "--test", "--queues", file)
	topic, queue := new("arn:aws:sns:us-east-1:000000000000:news"), new("jobs")
	publish(t, p.topics("any"), topic, "rejected by the filter")

	write("FilterPolicyScope: MessageBody, FilterPolicy: {a: {b: [1]}}}}, {queue: mail, attributes: {")
	apply := func() string { return p.runClient(t, exitOK, "queue", "apply", file) }
	if first, second := apply(), apply(); !strings.Contains(first, "subscription of mail to news: new") || second != "No changes to apply.\n" {
		t.Errorf("the first apply printed %q, and the second %q", first, second)
	}
	publish(t, p.topics("any"), topic, `{"a":{"b":1}}`)
	if got := bodies(receive(t, p.client(), queue, 10)); got != `{"a":{"b":1}}` {
		t.Errorf("received %s", got)
	}
	wantCounters(t, p.client(), new("mail"), 1, 0)
}

func TestMissingTopicIsReportedBeforeAnInvalidMessage(t *testing.T) {
	c := start(t, "--test").topics("any")
	_, err := c.Publish(t.Context(), &sns.PublishInput{TopicArn: new("arn:aws:sns:us-east-1:000000000000:none"), Message: new("")})
	wantRefused(t, err, "NotFound")
}

func TestNewServerAcceptsATopicAtTheFirstAttempt(t *testing.T) {
	c := start(t, "--data-dir", t.TempDir(), "--shards", "1").topics("any")
	_, err := c.CreateTopic(t.Context(), &sns.CreateTopicInput{Name: new("news")}, func(o *sns.Options) { o.RetryMaxAttempts = 1 })
	must(t, err)
}
