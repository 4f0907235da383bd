package golden

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/auth/oidc/oidctest"
	"sqsd/node/topology"
)

// settingTags are the queue settings that SQS lacks.
var settingTags = []struct {
	tag, value string
	format     int
}{
	{"sqsd:retry-backoff", "10s", backoffFormat},
	{"sqsd:delivery-rate", "1000/s", deliveryLimitsFormat},
	{"sqsd:max-in-flight", "500", deliveryLimitsFormat},
	{"sqsd:max-delay", "30d", longDelaysFormat},
	{"sqsd:fair-share", "deliveries", fairShareFormat},
}

func redrivePolicy(to string) string {
	return `{"deadLetterTargetArn":"` + queueARN + to + `","maxReceiveCount":"1"}`
}

// createQueue creates a queue whose messages stay in flight for longer than any test, and records its settings.
func (w *writer) createQueue(name string, tags map[string]string, pairs ...string) *queue {
	attributes := map[string]string{"VisibilityTimeout": "3600"}
	if strings.HasSuffix(name, ".fifo") {
		attributes["FifoQueue"] = "true"
	}
	for i := 0; i < len(pairs); i += 2 {
		attributes[pairs[i]] = pairs[i+1]
	}
	_, err := w.sqs().CreateQueue(w.t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes, Tags: tags})
	must(w.t, err)

	q := &queue{}
	q.Attributes, q.Tags = w.settings(name)
	maps.DeleteFunc(q.Attributes, func(attribute, _ string) bool {
		// SqsManagedSseEnabled depends on the server's keys.
		return strings.HasPrefix(attribute, "Approximate") || attribute == "SqsManagedSseEnabled"
	})
	w.Queues[name] = q
	return q
}

func (w *writer) createQueues() {
	for _, name := range []string{"empty", "fair", "steps.fifo", "failed", "failed.fifo", "parked"} {
		w.createQueue(name, nil)
	}
	w.createQueue("orders", map[string]string{"team": "é", "blank": ""}, "MessageRetentionPeriod", "1209600",
		"Policy", `{"Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"`+queueARN+`orders"}}`)
	w.createQueue("jobs", nil, "RedrivePolicy", redrivePolicy("failed"))
	w.createQueue("jobs.fifo", nil, "RedrivePolicy", redrivePolicy("failed.fifo"))
	w.createQueue("retried", nil, "RedrivePolicy", redrivePolicy("parked"))

	tags := map[string]string{}
	for _, s := range settingTags {
		if w.format >= s.format {
			tags[s.tag] = s.value
		}
	}
	w.createQueue("reminders", tags)

	if len(w.nodes) > 1 && w.format >= splitsFormat {
		w.createLargeQueue()
	}
}

// createLargeQueue creates a queue that the first split moves. Its bodies compress well, because they are not encrypted.
func (w *writer) createLargeQueue() {
	name := "large"
	for topology.OwnerOf(name, initialShards, initialShards+1) != initialShards {
		name += "r"
	}
	q := w.createQueue(name, nil)
	for i := range 30 {
		q.add(w.send(name, message{Body: fmt.Sprint(i, strings.Repeat("x", 200_000)), Kind: "large"}, 0))
	}
}

func (w *writer) createTopics() {
	if w.format < topicsFormat {
		return
	}
	for topic, attributes := range map[string]map[string]string{"news": nil, "news.fifo": {"FifoTopic": "true"}} {
		_, err := w.sns().CreateTopic(w.t.Context(), &sns.CreateTopicInput{Name: &topic, Attributes: attributes})
		must(w.t, err)
	}

	subscribe := func(topic, name string, attributes map[string]string) {
		w.createQueue(name, nil, "Policy", `{"Statement":{"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},`+
			`"Action":"sqs:SendMessage","Resource":"`+queueARN+name+`","Condition":{"ArnEquals":{"aws:SourceArn":"`+topicARN+topic+`"}}}}`)
		_, err := w.sns().Subscribe(w.t.Context(), &sns.SubscribeInput{
			TopicArn: new(topicARN + topic), Protocol: new("sqs"), Endpoint: new(queueARN + name), Attributes: attributes,
		})
		must(w.t, err)
	}
	subscribe("news", "news-all", nil)
	subscribe("news", "news-urgent", map[string]string{"RawMessageDelivery": "true", "FilterPolicy": `{"kind":[{"prefix":"urg"}]}`})
	subscribe("news.fifo", "news.fifo", map[string]string{"RawMessageDelivery": "true"})
}

func (w *writer) addUser(name, policy string) (k key) {
	w.run("user", "add", name)
	w.run("user", "policy", name, policy)
	must(w.t, json.Unmarshal(w.run("key", "create", name, "--output", "json"), &k))
	return k
}

// addAccess adds keys that may and may not receive, a role with a session, and a quota.
func (w *writer) addAccess() {
	consumer, producer, revoked := w.addUser("worker", "consumer"), w.addUser("shop", "producer"), w.addUser("leaver", "consumer")
	w.run("key", "revoke", revoked.AccessKeyId)
	producer.Rejection, revoked.Rejection = "AccessDenied", "InvalidClientTokenId"
	w.Keys = append(w.Keys, consumer, producer, revoked)

	if w.format >= rolesFormat {
		issuer, keys := oidctest.New(), filepath.Join(w.t.TempDir(), "keys.json")
		issuer.URL = "https://issuer.invalid"
		writeFile(w.t, keys, issuer.Keys())
		w.run("issuer", "set", "own", "--url", issuer.URL, "--keys", keys)
		w.run("role", "set", "checkout", "--issuer", "own", "--subject", "checkout", "--policy", "consumer")
		w.Token = issuer.Token("checkout")
		w.Keys = append(w.Keys, w.assumeRole())

		w.Quota = "news"
		w.run("quota", "set", w.Quota+"*", "--max-queues", "3")
	}
	w.checkKeys()
}

// work makes requests of every kind. The phase makes its messages unique.
func (w *writer) work(phase string) {
	for _, name := range []string{"orders", "fair", "steps.fifo"} {
		w.sendSome(name, phase, 10)
		w.consume(name)
	}
	w.deadLetter("jobs", "failed", phase)
	w.deadLetter("jobs.fifo", "failed.fifo", phase)
	w.sendSome("parked", phase, 3)

	reminders := w.Queues["reminders"]
	reminders.add(w.send("reminders", message{Body: "soon " + phase, Kind: "delayed"}, 15*time.Minute))
	if w.format >= longDelaysFormat {
		reminders.add(w.send("reminders", message{Body: "next week " + phase, Kind: "scheduled"}, 7*24*time.Hour))
	}

	if w.format >= topicsFormat {
		w.publishNews(phase)
	}
}

func (w *writer) sendSome(name, phase string, count int) {
	for i := range count {
		m := message{Body: fmt.Sprintf("%s %s%d ü", name, phase, i), Kind: phase}
		if strings.HasSuffix(name, ".fifo") {
			m.Group, m.DeduplicationID = fmt.Sprint(phase, i%4), fmt.Sprint(phase, i)
		} else if name == "fair" {
			m.Group = fmt.Sprint("tenant", i%3)
		}
		w.Queues[name].add(w.send(name, m, 0))
	}
}

// consume deletes some messages, releases some, and leaves some in flight.
func (w *writer) consume(name string) {
	for range 2 {
		w.take(name)
		w.release(name, w.take(name))
		for range 2 {
			m := w.take(name)
			w.delete(name, m.Handle)
			m.Gone = true
		}
	}
}

// deadLetter sends a message, and fails it until it is a dead letter.
func (w *writer) deadLetter(name, to, phase string) {
	w.sendSome(name, phase, 1)
	m := w.take(name)
	w.release(name, m)
	if got := w.receive(name, 1); len(got) > 0 {
		w.t.Fatalf("queue %s delivered %q beyond its maxReceiveCount", name, *got[0].Body)
	}

	w.Queues[to].add(message{Body: m.Body, ID: m.ID, Kind: m.Kind, Group: m.Group, Receives: m.Receives})
	m.Gone = true
	w.awaitCounts(to)
}

// take receives one message, and records that it is in flight.
func (w *writer) take(name string) *message {
	for _, got := range w.receive(name, 1) {
		for _, m := range w.Queues[name].where(isVisible) {
			if m.ID == *got.MessageId {
				m.Handle = *got.ReceiptHandle
				m.Receives++
				return m
			}
		}
	}
	w.t.Fatalf("queue %s delivered none of its visible messages", name)
	return nil
}

func (w *writer) release(name string, m *message) {
	_, err := w.sqs().ChangeMessageVisibility(w.t.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: &name, ReceiptHandle: &m.Handle})
	must(w.t, err)
	m.Handle = ""
}
