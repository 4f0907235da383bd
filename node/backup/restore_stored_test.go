package backup

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"sqsd/node/queue"
	"sqsd/wire"
)

// accept executes a request that must be valid for a client.
func (c *testCluster) accept(req wire.Request) {
	c.t.Helper()
	if err := wire.Validate(req); err != nil {
		c.t.Fatalf("%s: %v", req.Action(), err)
	}
	c.do(req)
}

// padded fills the %s in a text so that the result has the given length.
func padded(format string, length int) string {
	return fmt.Sprintf(format, strings.Repeat("x", length-len(format)+len("%s")))
}

// importElsewhere restores a backup twice over, each time into a cluster in a region with a longer name than that of the source.
func importElsewhere(t *testing.T, source *testCluster) *testCluster {
	t.Helper()
	for range 2 { // what an import has stored must be importable too
		file := source.backup(Options{}, 0, 1)
		source = newTestCluster(t, 2)
		target := source.cluster()
		target.Region = "ap-southeast-2"
		if _, err := Restore(t.Context(), target, Selection{}, bytes.NewReader(file)); err != nil {
			t.Fatalf("%.300s", err)
		}
	}
	return source
}

func TestImportAcceptsWhatAClusterHasStored(t *testing.T) {
	const statement = `"Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"}]`
	arn := wire.QueueARN("r", wire.DefaultAccount, jobs)
	policy := `{"Id":"` + arn + `%s",` + statement + `}`
	topic := wire.TopicRef{Name: "news"}
	one := func(name, value string) wire.Pairs { return wire.Pairs{{Name: name, Value: value}} }

	for name, store := range map[string]func(c *testCluster){
		"largest queue policy": func(c *testCluster) {
			c.accept(&wire.CreateQueueRequest{QueueName: jobs, Attributes: one(wire.AttrPolicy, padded(policy, wire.MaxPolicyBytes))})
		},
		"largest topic policy": func(c *testCluster) {
			c.accept(&wire.CreateTopicRequest{Name: topic.Name, Attributes: one(wire.AttrPolicy, padded(policy, wire.MaxTopicPolicyBytes))})
		},
		"largest redrive policy of a subscription": func(c *testCluster) {
			req := &wire.SubscribeRequest{TopicRef: topic, Protocol: "sqs", Endpoint: arn}
			req.Attributes = one(wire.AttrRedrivePolicy, padded(`{"deadLetterTargetArn":"`+arn+`","x":"%s"}`, wire.MaxPolicyBytes))
			c.accept(&wire.CreateTopicRequest{Name: topic.Name})
			c.accept(req)
		},
		"longest text with an ARN": func(c *testCluster) {
			c.accept(&wire.CreateTopicRequest{Name: topic.Name, Attributes: one("DisplayName", padded(arn+"%s", 400))})
		},
		"permission added to a policy with an unknown element": func(c *testCluster) {
			grant := &wire.AddPermissionRequest{QueueRef: wire.QueueRef{Name: jobs}, Label: "all", Actions: wire.Names{"SendMessage"}}
			for i := range wire.MaxPolicyPrincipals {
				grant.AWSAccountIDs = append(grant.AWSAccountIDs, fmt.Sprintf("%012d", i))
			}
			c.accept(&wire.CreateQueueRequest{QueueName: jobs, Attributes: one(wire.AttrPolicy, `{"Comment":"x",`+statement+`}`)})
			c.accept(grant)
		},
		"largest raw copy with an exponent": func(c *testCluster) {
			var e wire.PublishEntry
			e.MessageAttributes = wire.MessageAttributes{{Name: "n", DataType: "Number", StringValue: "1e100"}}
			e.MessageBody = strings.Repeat("x", wire.MaxMessageBytes-wire.MessageSize(&e.NewMessage))
			req := &wire.SubscribeRequest{TopicRef: topic, Protocol: "sqs", Endpoint: arn}
			req.Attributes = one(wire.AttrRawDelivery, "true")
			c.accept(&wire.CreateQueueRequest{QueueName: jobs})
			c.accept(&wire.CreateTopicRequest{Name: topic.Name, Attributes: one(wire.AttrMaximumMessageSize, fmt.Sprint(wire.MaxMessageBytes))})
			c.accept(req)
			c.accept(&wire.PublishRequest{TopicRef: topic, Entries: []wire.PublishEntry{e}})
		},
		"policy of release 0.7.0 with 5,000 values": func(c *testCluster) {
			wide := `{"Statement":{"Effect":"Allow","Action":[` + strings.Repeat(`"a",`, 5000) + `"a"]}}`
			c.do(&wire.CreateTopicRequest{Name: topic.Name, Attributes: one(wire.AttrPolicy, wide)})
		},
		"redrive allow policy of release 0.7.0 that filled a request": func(c *testCluster) {
			c.fill(jobs, 0, one(wire.AttrRedriveAllowPolicy, padded(`{"redrivePermission":"allowAll","x":"%s"}`, wire.DefaultMaxBodyBytes-100))...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			source := newTestCluster(t, 2)
			store(source)
			importElsewhere(t, source)
		})
	}
}

// An entry beyond the size of a frame would never replicate, and would block its shard.
func TestImportDropsBinaryValueOfTraceHeader(t *testing.T) {
	const trace = "Root=1-5759e988-bd862e3fe1be46a994272793"
	source := newTestCluster(t, 2)
	source.fill(jobs, 0)
	source.do(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: jobs}, NewMessage: wire.NewMessage{
		MessageBody: "short",
		MessageSystemAttributes: wire.MessageAttributes{
			{Name: wire.AttrTraceHeader, DataType: "String", StringValue: trace, BinaryValue: make([]byte, 1<<20)},
		},
	}})

	if got := importElsewhere(t, source).content(0); !strings.Contains(got, trace) || strings.Contains(got, "BinaryValue") {
		t.Errorf("restored %.900s", got)
	}
}

func TestReadRejectsOversizedCopy(t *testing.T) {
	n := wire.Notification{TopicARN: wire.TopicARN("r", wire.DefaultAccount, "news")}
	large := wire.MessageAttributes{{Name: "a", DataType: "String", StringValue: strings.Repeat("x", wire.MaxMessageBytes)}}
	for _, system := range []wire.MessageAttributes{nil, wire.WithNotification(nil, n.Encode())} {
		err := check(&queue.BackupMessage{Queue: jobs, Body: "short", Attributes: large, System: system})
		if err == nil || !strings.Contains(err.Error(), "must be shorter") {
			t.Errorf("with %v: got %v", system, err)
		}
	}
}
