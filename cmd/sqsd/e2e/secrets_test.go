package e2e

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// Every secret in this test contains this word.
const planted = "PLANTED"

const plantedKeys = `
[worker]
aws_access_key_id = AKIAWORKER
aws_secret_access_key = PLANTED-secret

[visitor]
aws_access_key_id = ASIAVISITOR
aws_secret_access_key = PLANTED-visit
aws_session_token = PLANTED-token
`

// Debug logs, metrics, status, errors and the command line are visible to people who may not see messages or keys.
func TestSecretsDoNotLeak(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys.ini")
	must(t, os.WriteFile(file, []byte(plantedKeys), 0o600))
	p := startChild(t, "--data-dir", shortDir(t), "--shards", "2", "--credentials", file, "--log-level", "debug", "--admin-listen",
		"127.0.0.1:0")
	p.waitReady(t)
	told := map[string]string{}
	for name, err := range p.useSecrets(t) {
		if told["the error of "+name] = fmt.Sprint(err); err == nil {
			t.Errorf("%s succeeded", name)
		}
	}
	p.logInAfterTypo(t, told)
	p.importSecrets(t, told)
	secrets := append(p.useKey(t, told), planted)
	for _, path := range []string{"/metrics", "/metrics/queues", "/status", "/queues", "/corruption"} {
		_, told[path] = p.admin(t).get(t, path)
	}
	command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.PID()))
	told["the command line"] = string(command)
	p.wantStop(t)
	told["the log"], told["the output"] = p.stderr.String(), p.stdout.String()
	for where, text := range told {
		for line := range strings.Lines(text) {
			if slices.ContainsFunc(secrets, func(s string) bool { return strings.Contains(line, s) }) {
				t.Errorf("%s has a secret: %s", where, line)
			}
		}
	}
}

// useSecrets makes calls that succeed, and returns the errors of calls that fail.
func (c *child) useSecrets(t *testing.T) map[string]error {
	t.Helper()
	once := func(o *sqs.Options) { o.RetryMaxAttempts = 1 }
	worker, visitor := c.as("AKIAWORKER", "PLANTED-secret", "", once), c.as("ASIAVISITOR", "PLANTED-visit", "PLANTED-token", once)
	queue := createQueue(t, worker, "q")
	attribute := func(kind, value string) map[string]types.MessageAttributeValue {
		return map[string]types.MessageAttributeValue{"a": {DataType: &kind, StringValue: &value}}
	}
	_, err := visitor.SendMessage(t.Context(), &sqs.SendMessageInput{
		QueueUrl: queue, MessageBody: new("PLANTED body"), MessageAttributes: attribute("String", "PLANTED value"),
	})
	must(t, err)
	receive(t, worker, queue, 1)
	failed := map[string]error{}
	for name, client := range map[string]*sqs.Client{
		"a wrong secret": c.as("AKIAWORKER", "PLANTED-guess", "", once),
		"a wrong token":  c.as("ASIAVISITOR", "PLANTED-visit", "PLANTED-other", once),
	} {
		_, failed[name] = client.ListQueues(t.Context(), &sqs.ListQueuesInput{})
	}
	for name, message := range map[string]sqs.SendMessageInput{
		"a body that is no text":             {MessageBody: new("PLANTED \x01")},
		"a number that is none":              {MessageBody: new("b"), MessageAttributes: attribute("Number", "PLANTED")},
		"an attribute that is no text":       {MessageBody: new("b"), MessageAttributes: attribute("String", "PLANTED \x01")},
		"a message for no queue":             {MessageBody: new("PLANTED body"), QueueUrl: new("none")},
		"a group id on an attribute's place": {MessageBody: new("PLANTED body"), MessageAttributes: attribute("None", "PLANTED")},
	} {
		if message.QueueUrl == nil {
			message.QueueUrl = queue
		}
		_, failed[name] = worker.SendMessage(t.Context(), &message)
	}
	_, failed["a policy that is none"] = worker.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{
		QueueUrl: queue, Attributes: map[string]string{"Policy": `{"Id": PLANTED}`},
	})
	return failed
}

// useKey creates a cluster-wide access key and signs requests with it. It returns the key's secrets.
func (c *child) useKey(t *testing.T, told map[string]string) []string {
	t.Helper()
	c.users(t, "user add ci")
	k := c.makeKey(t, "key create ci --for 1h")
	_, err := c.by(k).ListQueues(t.Context(), &sqs.ListQueuesInput{})
	told["the error of a new user"] = fmt.Sprint(err)
	for _, words := range []string{
		"user list", "user list --output json", "key list", "key revoke none", "key revoke ci", "key list --output json",
	} {
		told["sqsd "+words], _ = c.tryUsers(t, words)
	}
	_, told["a backup of queues"] = c.atSocket().get(t, "/archive?only=queues")
	return []string{k.SecretAccessKey, k.SessionToken}
}

// logInAfterTypo logs in to the console, first with a wrong secret.
func (c *child) logInAfterTypo(t *testing.T, told map[string]string) {
	t.Helper()
	g := c.consoleClient(t)
	for _, secret := range []string{"PLANTED-guess", "PLANTED-secret"} {
		resp, err := g.PostForm(g.console+"login", url.Values{"key": {"AKIAWORKER"}, "secret": {secret}})
		must(t, err)
		told["the page after "+secret] = body(t, resp)
	}
}

// importSecrets imports a valid backup and two corrupt ones.
func (c *child) importSecrets(t *testing.T, told map[string]string) {
	t.Helper()
	owner := c.atSocket()
	archive := owner.endpoint + "/archive"
	resp, err := owner.http.Get(archive)
	must(t, err)
	backup := body(t, resp)
	if !strings.Contains(backup, "PLANTED body") {
		t.Fatalf("the backup has no message: %s", backup)
	}
	for name, text := range map[string]string{
		"whole": backup, "cut off": backup[:strings.Index(backup, "PLANTED body")+9],
		"changed": strings.Replace(backup, `"PLANTED body"`, `{PLANTED`, 1),
	} {
		resp, err := owner.http.Post(archive+"/restore", "", bytes.NewReader([]byte(text)))
		must(t, err)
		told["the answer to the import of a backup that is "+name] = body(t, resp)
	}
}
