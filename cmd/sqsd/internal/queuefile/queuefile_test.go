package queuefile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/auth/iam"
	"sqsd/wire"
)

// read reads a file, and returns its queues and notes, one a line.
func read(t *testing.T, name, content string) (queues, notes string, err error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := Read(path, iam.Account{ID: "123456789012", Region: "eu-west-1"})
	if err != nil {
		return "", "", fmt.Errorf("%s", strings.TrimPrefix(err.Error(), path+": "))
	}
	for _, q := range f.Queues {
		queues += fmt.Sprintln(q.QueueName, q.Attributes, q.Tags)
	}
	return queues, strings.ReplaceAll(strings.Join(f.Warnings, "\n"), path+": ", ""), nil
}

func wantQueues(t *testing.T, name, content, want, wantNotes string) {
	t.Helper()
	queues, notes, err := read(t, name, content)
	if err != nil {
		t.Fatal(err)
	}
	if strings.TrimSpace(queues) != strings.TrimSpace(want) {
		t.Errorf("the queues are\n%swant\n%s", queues, want)
	}
	if notes != strings.TrimSpace(wantNotes) {
		t.Errorf("the notes are\n%s\nwant\n%s", notes, wantNotes)
	}
}

func TestAListNamesQueuesAndTheirDeadLetters(t *testing.T) {
	wantQueues(t, "queues.yaml", `
- name: jobs
  attributes: &usual {VisibilityTimeout: 60, Policy: {Version: 2012-10-17, Statement: [{Effect: Deny, Principal: "*", Action: "sqs:*"}]}}
  deadLetters: failed
  tags: {shop: yes, "n": 07}
- name: more
  attributes: {<<: *usual, Policy: ""}
- {name: failed, attributes: {MessageRetentionPeriod: 14d}}
`, `
failed [{MessageRetentionPeriod 1209600}] []
jobs [{Policy {"Statement":[{"Action":"sqs:*","Effect":"Deny","Principal":"*"}],"Version":"2012-10-17"}} `+
		`{RedrivePolicy {"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:123456789012:failed","maxReceiveCount":5}} {VisibilityTimeout 60}] [{n 07} {shop yes}]
more [{Policy } {VisibilityTimeout 60}] []
`, "")
}

func TestADeadLetterQueueIsMadeThoughOnlyItsSourceNamesIt(t *testing.T) {
	wantQueues(t, "queues.json", "[\n\t{\"name\": \"a.fifo\", \"deadLetters\": \"b.fifo\", \"maxReceives\": 2}\n]", `
b.fifo [{FifoQueue true}] []
a.fifo [{FifoQueue true} {RedrivePolicy {"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:123456789012:b.fifo","maxReceiveCount":2}}] []
`, "")
}

func TestWhatIsWrongIsNamedWithItsLine(t *testing.T) {
	for _, c := range []struct{ name, content, says string }{
		{"a.yaml", "", "is empty"},
		{"a.yaml", "```\n- name: a\n```", "line 1: found character that cannot start any token"},
		{"a.yaml", "- name: a\n\x1a", "line 2 contains the control character U+001A"},
		{"a.yaml", "- name:a\n  tags: {}", "line 2: unexpected key: "},
		{"a.yaml", "- name: a\n---\n- name: b", "line 2: a second YAML document starts here"},
		{"a.yaml", "- name: a\n  name: b", `line 2: mapping key "name" already defined at line 1`},
		{"a.yaml", "- name: a\n- name: a", "line 2: queue a is already declared on line 1"},
		{"a.yaml", "- name: a\n  visibility: 3", `line 2: unknown key "visibility": use name`},
		{"a.yaml", "- name: a\n- name: b\n  attributes: {VisibilityTimeout: 1x}", `line 3: VisibilityTimeout: "1x" must be a duration`},
		{"a.yaml", "- {name: a, attributes: {VisibilityTimeout: 13h}}", `line 1: queue "a": Invalid value for the parameter VisibilityTimeout`},
		{"a.yaml", "- name: a\n  attributes:\n    DelaySeconds:", "line 3: DelaySeconds has no value"},
		{"a.yaml", "- name: a b", `line 1: queue "a b"`},
		{"a.yaml", "- name: a\n  maxReceives: 3", "maxReceives requires deadLetters"},
		{"a.yaml", "- {name: a, deadLetters: b}\n- {name: b, deadLetters: a}", "form a cycle"},
		{"a.yaml", "- {name: a, deadLetters: b.fifo}", "both or neither must be FIFO queues"},
		{"a.yaml", "- name: !Ref Name", "!Ref is valid only in CloudFormation templates"},
		{"a.yaml", "- a\n- 'b", "line 2: "},
		{"a.yaml", "queues:\n- name: a", "expected a list of named queues"},
		{"a.yaml", "- name: a\n  tags: &t {a: *t}", "contains itself"},
		{"a.conf", "queues {\n  a {", "line 2: missing }"},
		{"a.conf", "queues {\n  a { delay = soon }\n}", `line 2: "soon" must be a duration`},
		{"a.conf", "queues { a { name = \"x\n } }", "line 1: missing closing quotation mark"},
		{"a.conf", strings.Repeat("a {", 1000), "deep"},
		{"a.yaml", strings.Repeat(" ", maxBytes+1), "limit"},
	} {
		if _, _, err := read(t, c.name, c.content); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%.50q: %v, want %q", c.content, err, c.says)
		}
	}
}

func TestAnElasticMQConfigurationIsRead(t *testing.T) {
	wantQueues(t, "elasticmq.conf", `include classpath("application.conf")
include "more.conf"
node-address { host = "*", port = ${?PORT} } // comment
queues.jobs.delay = 5 seconds
queues {
  jobs { # comment
    defaultVisibilityTimeout = 1 minute, receiveMessageWait: 1500
    deadLettersQueue { name = "failed", maxReceiveCount = 3 }
    copyTo = audit
    tags { "a.b" = "c d" }
  }
  "orders" = { fifo = true, contentBasedDeduplication = true, deadLettersQueue { name = failed, maxReceiveCount = 3 } }
}
`, `
failed [] []
jobs [{DelaySeconds 5} {ReceiveMessageWaitTimeSeconds 1} `+
		`{RedrivePolicy {"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:123456789012:failed","maxReceiveCount":3}} {VisibilityTimeout 60}] [{a.b c d}]
failed.fifo [{FifoQueue true}] []
orders.fifo [{ContentBasedDeduplication true} {FifoQueue true} `+
		`{RedrivePolicy {"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:123456789012:failed.fifo","maxReceiveCount":3}}] []
`, `
line 2: skipping include: more.conf
line 9: skipping copyTo of queue jobs: SQS has no equivalent
line 12: the dead-letter queue of orders.fifo is failed.fifo, because a FIFO queue needs a FIFO dead-letter queue`)
}

func FuzzRead(f *testing.F) {
	f.Add("a.yaml", "- {name: a, attributes: {<<: {DelaySeconds: 1}}, deadLetters: b}")
	f.Add("a.conf", "queues { a { delay = 1 s, tags { a = \"\"\"b\"\"\" } } }")
	f.Add("a.yaml", "Resources: {Q: {Type: AWS::SQS::Queue, Properties: {QueueName: !Join ['-', [a, !Ref AWS::Region]]}}}")
	f.Fuzz(func(t *testing.T, name, content string) {
		file, err := parse(name, content, iam.Account{ID: "123456789012", Region: "eu-west-1"})
		if err != nil {
			return
		}
		for _, q := range file.Queues {
			if err := wire.Validate(q); err != nil {
				t.Errorf("%q: the queue %q is wrong: %v", content, q.QueueName, err)
			}
		}
	})
}
