package e2e

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestQueueCommandsWorkEndToEnd(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	p.wantQueueOutput(t, []string{"created dead-letter queue failed", "/jobs"},
		"create", "jobs", "--dead-letter-queue", "failed", "--max-receives", "1", "--tag", "team=a")
	p.wantQueueOutput(t, nil, "send", "jobs", `{"id": 7}`, "--attribute", "kind=x")
	p.wantQueueOutput(t, nil, "send", "jobs", "later", "--delay", "60")
	p.wantQueueOutput(t, []string{"jobs                                      1        0          1"}, "list")
	p.wantQueueOutput(t, []string{`"visible": 1`}, "list", "jo", "--output", "json")
	p.wantQueueOutput(t, []string{"VisibilityTimeout", `"maxReceiveCount":1`, "tag team"}, "show", "jobs")
	p.wantQueueOutput(t, []string{"dead-letter queue for"}, "show", "failed")
	p.wantQueueOutput(t, nil, "set", "jobs", "VisibilityTimeout=77", "DelaySeconds=0")
	p.wantQueueOutput(t, []string{"77", `"maxReceiveCount":1`}, "show", "jobs")
	p.wantQueueOutput(t, []string{"1  visible, received 0 times", `{"id": 7}`, "kind (String): x", "2  delayed for"}, "peek", "jobs")
	p.wantQueueOutput(t, []string{`"State": "delayed"`}, "peek", "jobs", "--after", "1", "-o", "json")

	// The second receive exceeds maxReceiveCount.
	c, url := p.client(), "jobs"
	got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &url})
	must(t, err)
	_, err = c.ChangeMessageVisibility(t.Context(), &sqs.ChangeMessageVisibilityInput{
		QueueUrl: &url, ReceiptHandle: got.Messages[0].ReceiptHandle,
	})
	must(t, err)
	_, err = c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &url})
	must(t, err)
	p.wantQueueOutput(t, []string{"DeadLetterQueueSourceArn"}, "peek", "failed")
	p.wantQueueOutput(t, []string{"1 of 1 moved"}, "redrive", "failed")
	p.wantQueueOutput(t, []string{`{"id": 7}`}, "peek", "jobs", "--after", "2")
	p.wantQueueOutput(t, nil, "purge", "jobs", "--yes")
	p.wantQueueOutput(t, nil, "delete", "jobs", "--yes")
}

func TestPeekStopsAtItsLimit(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	queue := createQueue(t, p.client(), "q")
	for range 3 {
		send(t, p.client(), queue, "m")
	}
	p.wantQueueOutput(t, []string{"more: --after 2\n"}, "peek", "q", "--limit", "2")
}

func TestCLIMistakesAreExplained(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	createQueue(t, p.client(), "q")
	for _, c := range []struct{ words, says string }{
		{"show none", "the queue does not exist; run sqsd queue list"},
		{"peek none", "queue does not exist"},
		{"peek q --limit 1000", "--limit must be between 1 and 100"},
		{"peek q --admin http://127.0.0.1:1", "cannot confirm that"},
		{"list --output xml", "must be text or json"},
		{"create a --dead-letter-queue none.fifo", "must be of the same type"},
		{"set q VisibilityTimeout", "VisibilityTimeout=60"},
		{"set none VisibilityTimeout=60", "the queue does not exist; run sqsd queue list"},
		{"purge q", "not confirmed"},
		{"remove q", "unknown command"},
	} {
		if said, code := p.queueCommand(t, strings.Fields(c.words)...); code != exitFailed || !strings.Contains(said, c.says) {
			t.Errorf("sqsd queue %s: exit code %d, want %q in\n%s", c.words, code, c.says, said)
		}
	}
	_, said := try(t, "queue", "list", "--endpoint", "http://127.0.0.1:1")
	wantParts(t, said, "cannot connect to the server at http://127.0.0.1:1")
}

func TestCommandDoesNotUseAnotherServersAdminEndpoint(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	createQueue(t, p.client(), "q")
	t.Setenv("AWS_ENDPOINT_URL_SQS", p.endpoint)
	for _, command := range []string{"user list", "backup file"} {
		if code, said := try(t, strings.Fields(command)...); code == exitOK || !strings.Contains(said, "--admin or SQSD_ADMIN") {
			t.Errorf("sqsd %s: exit code %d, %s", command, code, said)
		}
	}
	t.Setenv("SQSD_ADMIN", strings.TrimPrefix(p.admin(t).endpoint, "http://"))
	if code, said := try(t, "user", "list"); code != exitOK {
		t.Errorf("with SQSD_ADMIN: exit code %d, %s", code, said)
	}
}

func TestMissingCredentialsErrorExplainsHowToSetThem(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--access", "enforce")
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_PROFILE"} {
		t.Setenv(name, "")
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", "absent")
	t.Setenv("AWS_CONFIG_FILE", "absent")
	if code, said := try(t, "queue", "list", "--endpoint", strings.TrimPrefix(p.endpoint, "http://")); code != exitFailed ||
		!strings.Contains(said, "no credentials were found: set AWS_PROFILE") {
		t.Errorf("exit code %d, %s", code, said)
	}
}

func TestCLIEscapesControlCharactersInUserData(t *testing.T) {
	const forged = "a\r\nforged\tb\u009b2J\u202e"
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	p.wantQueueOutput(t, nil, "create", "q", "--set", "KmsMasterKeyId="+forged)
	p.wantQueueOutput(t, nil, "send", "q", forged, "--attribute", "kind="+forged)
	for _, command := range []string{"peek q", "show q", "peek q -o json", "show q -o json"} {
		said, _ := p.queueCommand(t, strings.Fields(command)...)
		if !strings.Contains(said, `forged\tb\u009b2J\u202e`) || strings.ContainsAny(said, "\r\u009b\u202e") ||
			regexp.MustCompile(`(?m)^\s*forged`).MatchString(said) {
			t.Errorf("sqsd queue %s prints %q", command, said)
		}
	}
}

func TestSuggestedCommandsQuotePaths(t *testing.T) {
	p := start(t, "--data-dir", filepath.Join(shortDir(t), "my data"), "--shards", "1", "--access", "enforce")
	if !regexp.MustCompile(`sqsd user add root --data-dir ['"].*my data['"]\n`).MatchString(p.stdout.String()) {
		t.Errorf("sqsd prints:\n%s", p.stdout)
	}
}
