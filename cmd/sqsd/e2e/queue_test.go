package e2e

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/internal/cli"
)

// queueCommand runs "sqsd queue" against a server and returns what it prints and its exit code.
func (p *process) queueCommand(t *testing.T, words ...string) (said string, code int) {
	t.Helper()
	t.Setenv("AWS_ENDPOINT_URL_SQS", p.endpoint)
	var out strings.Builder
	code = cli.Run(t.Context(), append([]string{"queue", "--admin", p.admin(t).endpoint}, words...), &out, &out)
	return out.String(), code
}

func (p *process) wantSaid(t *testing.T, parts []string, words ...string) {
	t.Helper()
	said, code := p.queueCommand(t, words...)
	if code != exitOK {
		t.Errorf("sqsd queue %s: exit code %d\n%s", strings.Join(words, " "), code, said)
	}
	for _, part := range parts {
		if !strings.Contains(said, part) {
			t.Errorf("sqsd queue %s: want %q in\n%s", strings.Join(words, " "), part, said)
		}
	}
}

func TestAPersonWorksWithQueuesAtATerminal(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--admin-listen", "127.0.0.1:0")
	p.wantSaid(t, []string{"made the queue failed", "/jobs"}, "create", "jobs", "--dead-letters", "failed", "--max-receives", "1", "--tag", "team=a")
	p.wantSaid(t, nil, "send", "jobs", `{"id": 7}`, "--attribute", "kind=x")
	p.wantSaid(t, nil, "send", "jobs", "later", "--delay", "60")
	p.wantSaid(t, []string{"jobs                                      1        0          1"}, "list")
	p.wantSaid(t, []string{`"visible": 1`}, "list", "jo", "--output", "json")
	p.wantSaid(t, []string{"VisibilityTimeout", `"maxReceiveCount":1`, "tag team"}, "show", "jobs")
	p.wantSaid(t, []string{"dead letters of"}, "show", "failed")
	p.wantSaid(t, nil, "set", "jobs", "VisibilityTimeout=77", "DelaySeconds=0")
	p.wantSaid(t, []string{"77", `"maxReceiveCount":1`}, "show", "jobs")
	p.wantSaid(t, []string{"1  visible, received 0 times", `{"id": 7}`, "kind (String): x", "2  delayed for"}, "peek", "jobs")
	p.wantSaid(t, []string{`"State": "delayed"`}, "peek", "jobs", "--after", "1", "-o", "json")

	// A second receive finds the message received too often.
	c, url := p.client(), "jobs"
	got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &url})
	must(t, err)
	_, err = c.ChangeMessageVisibility(t.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: &url, ReceiptHandle: got.Messages[0].ReceiptHandle})
	must(t, err)
	_, err = c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &url})
	must(t, err)
	p.wantSaid(t, []string{"DeadLetterQueueSourceArn"}, "peek", "failed")
	p.wantSaid(t, []string{"1 of 1 moved"}, "redrive", "failed")
	p.wantSaid(t, []string{`{"id": 7}`}, "peek", "jobs", "--after", "2")
	p.wantSaid(t, nil, "purge", "jobs", "--yes")
	p.wantSaid(t, nil, "delete", "jobs", "--yes")
}

func TestMistakesAtATerminalAreExplained(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--admin-listen", "127.0.0.1:0")
	createQueue(t, p.client(), "q")
	for _, c := range []struct{ words, says string }{
		{"show none", "there is no such queue"},
		{"peek none", "queue does not exist"},
		{"peek q --most 1000", "MaxResults"},
		{"peek q --admin http://127.0.0.1:1", "name its --admin-listen"},
		{"list --endpoint http://127.0.0.1:1", "no server answers at http://127.0.0.1:1"},
		{"list --output xml", "must be text or json"},
		{"create a --dead-letters none.fifo", "must be of one kind"},
		{"set q VisibilityTimeout", "VisibilityTimeout=60"},
		{"set none VisibilityTimeout=60", "there is no such queue"},
		{"purge q", "was not confirmed"},
		{"remove q", "unknown command"},
	} {
		if said, code := p.queueCommand(t, strings.Fields(c.words)...); code != exitFailed || !strings.Contains(said, c.says) {
			t.Errorf("sqsd queue %s: exit code %d, want %q in\n%s", c.words, code, c.says, said)
		}
	}
}

func TestACommandAsksNoOtherServersOperators(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--admin-listen", "127.0.0.1:0")
	createQueue(t, p.client(), "q")
	t.Setenv("AWS_ENDPOINT_URL_SQS", p.endpoint)
	for _, command := range []string{"queue peek q", "user list", "backup file"} {
		if code, said := try(t, strings.Fields(command)...); code == exitOK || !strings.Contains(said, "--admin or SQSD_ADMIN") {
			t.Errorf("sqsd %s: exit code %d, %s", command, code, said)
		}
	}
	t.Setenv("SQSD_ADMIN", strings.TrimPrefix(p.admin(t).endpoint, "http://"))
	if code, said := try(t, "queue", "peek", "q"); code != exitOK {
		t.Errorf("with SQSD_ADMIN: exit code %d, %s", code, said)
	}
}

func TestWhoHasNoKeysIsToldHowToNameThem(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--access", "enforce")
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_PROFILE"} {
		t.Setenv(name, "")
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", "absent")
	t.Setenv("AWS_CONFIG_FILE", "absent")
	if code, said := try(t, "queue", "list", "--endpoint", strings.TrimPrefix(p.endpoint, "http://")); code != exitFailed ||
		!strings.Contains(said, "no keys were found: name a profile by AWS_PROFILE") {
		t.Errorf("exit code %d, %s", code, said)
	}
}
