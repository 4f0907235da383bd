package golden

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/go-json-experiment/json"

	"sqsd/jepsen/harness"
	"sqsd/wire"
)

// checkLedger compares the servers with the ledger, and empties their queues.
func (s *servers) checkLedger() {
	s.checkDeduplication() // first, because its window closes
	s.checkKeys()
	s.checkRoleAndQuota()
	if s.Queues["news-all"] != nil {
		s.publishNews("new")
	}

	for name := range s.Queues {
		s.awaitCounts(name)
		s.checkSettings(name)
		s.checkHandles(name)
		s.checkDelayed(name)
		s.checkDeliveries(name)
	}
}

// checkDeduplication repeats every send with a deduplication ID. A message that is stored again also fails the later checks.
func (c *client) checkDeduplication() {
	compare := func(first, again message) {
		if again.ID != first.ID || (first.Sequence != "" && again.Sequence != first.Sequence) {
			c.t.Errorf("a repetition of %q is message %s, number %s; want %s, number %s",
				first.Body, again.ID, again.Sequence, first.ID, first.Sequence)
		}
	}
	for name, q := range c.Queues {
		for _, m := range q.Messages {
			if m.DeduplicationID != "" {
				compare(*m, c.send(name, *m, 0))
			}
		}
	}
	for _, m := range c.Published {
		compare(m, c.publish("news.fifo", m))
	}
}

func (c *client) checkKeys() {
	for _, k := range c.Keys {
		if got := c.rejection(k); got != k.Rejection {
			c.t.Errorf("a receive with key %s has the error code %q, want %q", k.AccessKeyId, got, k.Rejection)
		}
	}
}

func (s *servers) checkRoleAndQuota() {
	if s.Token != "" {
		if got := s.rejection(s.assumeRole()); got != "" {
			s.t.Errorf("a new session of the role is rejected with %s", got)
		}
	}
	if s.Quota != "" {
		if got := s.admin("quota", "list"); !strings.Contains(got, s.Quota+"*") {
			s.t.Errorf("the quota for %s* is missing:\n%s", s.Quota, got)
		}
	}
}

func (c *client) checkSettings(name string) {
	q := c.Queues[name]
	attributes, tags := c.settings(name)
	for attribute, want := range q.Attributes {
		if got := attributes[attribute]; got != want {
			c.t.Errorf("queue %s has the %s %q, want %q", name, attribute, got, want)
		}
	}
	if !maps.Equal(tags, q.Tags) {
		c.t.Errorf("queue %s has the tags %v, want %v", name, tags, q.Tags)
	}
}

// checkHandles deletes the messages in flight. Only the counts show that, because a delete also succeeds with a stale handle.
func (c *client) checkHandles(name string) {
	for _, m := range c.Queues[name].where(isInFlight) {
		c.delete(name, m.Handle)
		m.Gone = true
	}
	c.awaitCounts(name)
}

func (s *servers) checkDelayed(name string) {
	var want, got []string
	for _, m := range s.Queues[name].where(isDelayed) {
		want = append(want, m.ID+" "+m.Body)
	}
	if want == nil {
		return
	}

	var peeked struct{ Messages []wire.PeekedMessage }
	must(s.t, json.Unmarshal([]byte(s.admin("queue", "peek", name, "--state", "delayed", "--output", "json")), &peeked))
	for _, m := range peeked.Messages {
		got = append(got, m.Message.MessageID+" "+m.Message.Body)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		s.t.Errorf("queue %s has the delayed messages %q, want %q", name, got, want)
	}
}

// checkDeliveries receives and deletes all visible messages.
func (c *client) checkDeliveries(name string) {
	q := c.Queues[name]
	for batch := c.receive(name, 10); len(batch) > 0; batch = c.receive(name, 10) {
		for _, delivered := range batch {
			c.delete(name, *delivered.ReceiptHandle)

			got, waiting := deliveredMessage(delivered), q.where(isVisible)
			i := slices.IndexFunc(waiting, func(m *message) bool { return m.Body == got.Body })
			if i < 0 {
				c.t.Fatalf("queue %s delivered %.60q, which it should not have", name, got.Body)
			}

			m := waiting[i]
			m.Gone = true
			want := message{
				Body: m.Body, ID: cmp.Or(m.ID, got.ID), Kind: m.Kind, Group: m.Group, Sequence: cmp.Or(m.Sequence, got.Sequence),
				Receives: m.Receives + 1,
			}
			if got != want {
				got.Body, want.Body = "", "" // they are equal, and may be large
				c.t.Errorf("queue %s delivered %.60q as\n%+v, want\n%+v", name, m.Body, got, want)
			}
			if strings.HasSuffix(name, ".fifo") && slices.ContainsFunc(waiting[:i], func(o *message) bool { return o.Group == m.Group }) {
				c.t.Errorf("queue %s delivered %q before an earlier message of its group", name, m.Body)
			}
		}
	}

	for _, m := range q.where(isVisible) {
		c.t.Errorf("queue %s did not deliver %.60q", name, m.Body)
	}
}

// deliveredMessage converts a received message, or the published message in its envelope.
func deliveredMessage(from types.Message) message {
	m := message{
		Body: *from.Body, ID: *from.MessageId, Kind: aws.ToString(from.MessageAttributes["kind"].StringValue),
		Group: from.Attributes["MessageGroupId"], Sequence: from.Attributes["SequenceNumber"],
	}
	m.Receives, _ = strconv.Atoi(from.Attributes["ApproximateReceiveCount"]) // 0 fails the comparison

	var envelope struct {
		Message, MessageId string
		MessageAttributes  map[string]struct{ Value string }
	}
	if json.Unmarshal([]byte(m.Body), &envelope) == nil {
		m.Body, m.ID, m.Kind = envelope.Message, envelope.MessageId, envelope.MessageAttributes["kind"].Value
	}
	return m
}

var formatMetric = regexp.MustCompile(`(?m)^sqsd_shard_format\{shard="(\d+)"\} (\d+)$`)

// awaitFormat waits until the leaders among the nodes at some addresses report that the shards have a format.
func awaitFormat(t *testing.T, addresses []string, shards, format int) {
	t.Helper()
	await(t, func() error {
		formats := map[string]string{}
		for _, address := range addresses {
			metrics, err := harness.Get(http.DefaultClient, "http://"+address+"/metrics")
			must(t, err)
			for _, match := range formatMetric.FindAllStringSubmatch(string(metrics), -1) {
				formats[match[1]] = match[2]
			}
		}

		for shard := range shards {
			if formats[strconv.Itoa(shard)] != strconv.Itoa(format) {
				return fmt.Errorf("the shards have the formats %v, want %d shards in format %d", formats, shards, format)
			}
		}
		return nil
	})
}
