package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// pythonWithBoto3 returns an interpreter, in a new virtual environment unless the machine has boto3.
func pythonWithBoto3(t *testing.T) string {
	needProgram(t, "python3")
	path, err := exec.Command("python3", "-Ic", "import boto3, sys; print(sys.executable)").Output()
	if err == nil {
		return strings.TrimSpace(string(path))
	}
	const install = `python3 -m venv "$0" && "$0/bin/pip" install --quiet --no-compile --no-deps -r ../interop/python/requirements.txt`
	dir := t.TempDir()
	said, err := exec.Command("sh", "-c", install, dir).CombinedOutput()
	if err != nil {
		t.Fatalf("cannot install boto3: %v\n%s", err, said)
	}
	return filepath.Join(dir, "bin/python")
}

// openCutover returns a terminal with the profiles and scripts of cutover.md. The server from stands in for AWS.
func openCutover(t *testing.T, python string, from, to *process, fromKey, toKey pair) runbook {
	r := openRunbook(t, "start/cutover.md").replacing(t,
		"https://sqs.eu-west-1.amazonaws.com", from.endpoint, "https://sqsd.example.org:9324", to.endpoint, "eu-west-1", "us-east-1",
		"SQSD_KEY", toKey.AccessKeyId, "SQSD_SECRET", toKey.SecretAccessKey)
	r.link(t, "python", python)
	must(t, os.Mkdir(filepath.Join(r.home, ".aws"), 0o700))
	for name, text := range map[string]string{
		".aws/config": r.block(t, "Prepare", 1), "drained.py": readDoc(t, "start/drained.py"), "move.py": readDoc(t, "start/move.py"),
		".aws/credentials": "[aws]\naws_access_key_id = " + fromKey.AccessKeyId + "\naws_secret_access_key = " + fromKey.SecretAccessKey,
	} {
		must(t, os.WriteFile(filepath.Join(r.home, name), []byte(text), 0o600))
	}
	return r
}

// migration is a server that stands in for AWS, and a new one to which the manual's commands have copied its queues.
type migration struct {
	runbook
	from, to *process
}

const moveAll = "python move.py aws sqsd orders.fifo jobs-failed"

func startMigration(t *testing.T, python string) migration {
	t.Parallel()
	from, to := start(t, "--test"), start(t, "--data-dir", shortDir(t), "--shards", "1")
	key := pair{AccessKeyId: "x", SecretAccessKey: "x"}
	r := openCutover(t, python, from, to, key, key)
	from.runClient(t, exitOK, "queue", "create", "orders.fifo", "--dead-letter-queue", "failed.fifo", "--max-receives", "1")
	createQueue(t, from.client(), "jobs-failed")
	r.follow(t, "Prepare", 2)
	return migration{r, from, to}
}

func (m migration) sendOrder(t *testing.T, body string) {
	m.from.runClient(t, exitOK, "queue", "send", "orders.fifo", body, "--group", "g", "--deduplication-id", "same")
}

func (m migration) passAnHour(t *testing.T) {
	resp, err := m.from.http.Post(m.from.endpoint+"/_sqsd/advance?seconds=3600", "", nil)
	must(t, err)
	must(t, resp.Body.Close())
}

func TestMigrationRunbook(t *testing.T) {
	skipIfShort(t)
	python := pythonWithBoto3(t)
	t.Run("every message arrives whole", func(t *testing.T) {
		const trace = "Root=1-5759e988-bd862e3fe1be46a994272793"
		m := startMigration(t, python)
		for _, body := range []string{"a", "b", "c"} {
			m.sendOrder(t, body)
			m.passAnHour(t)
		}
		_, err := m.from.client().SendMessage(t.Context(), &sqs.SendMessageInput{
			QueueUrl: new("jobs-failed"), MessageBody: new("job"), MessageGroupId: new("tenant"),
			MessageAttributes: map[string]types.MessageAttributeValue{"key": {DataType: new("Binary"), BinaryValue: []byte("hi")}},
			MessageSystemAttributes: map[string]types.MessageSystemAttributeValue{
				"AWSTraceHeader": {DataType: new("String"), StringValue: new(trace)},
			},
		})
		must(t, err)
		m.want(t, moveAll, exitOK)
		if got := bodies(receive(t, m.to.client(), new("orders.fifo"), 10)); got != "a b c" {
			t.Errorf("received %q", got)
		}
		wantParts(t, m.to.runClient(t, exitOK, "queue", "peek", "jobs-failed", "-o", "json"), trace, "tenant", "aGk=")
	})
	t.Run("messages that stay behind fail the script", func(t *testing.T) {
		m := startMigration(t, python)
		m.sendOrder(t, "becomes a dead letter")
		receive(t, m.from.client(), new("orders.fifo"), 1)
		m.passAnHour(t)
		m.from.runClient(t, exitOK, "queue", "set", "jobs-failed", "VisibilityTimeout=1h")
		send(t, m.from.client(), new("jobs-failed"), "in flight")
		receive(t, m.from.client(), new("jobs-failed"), 1)
		m.from.runClient(t, exitOK, "queue", "send", "jobs-failed", "delayed", "--delay", "900")
		m.want(t, moveAll, exitFailed, "messages remain in failed.fifo (1), jobs-failed (2)")
	})
	t.Run("an envelope beyond the limit stays, and the rest moves", func(t *testing.T) {
		m := startMigration(t, python)
		for _, p := range []*process{m.from, m.to} {
			p.runClient(t, exitOK, "queue", "set", "jobs-failed", "MaximumMessageSize=1024")
		}
		topic := createTopic(t, m.from.topics("any"), "events")
		subscribe(t, m.from.topics("any"), topic, "jobs-failed", nil)
		publish(t, m.from.topics("any"), topic, strings.Repeat("x", 1000))
		send(t, m.from.client(), new("jobs-failed"), "small")

		const move = "python move.py aws sqsd jobs-failed"
		m.want(t, move, exitFailed, "jobs-failed: left message", "1024", "messages remain in jobs-failed (1)")
		wantCounters(t, m.from.client(), new("jobs-failed"), 1, 0)
		wantCounters(t, m.to.client(), new("jobs-failed"), 1, 0)
	})
	t.Run("a rejected message is not overtaken in its group", func(t *testing.T) {
		m := startMigration(t, python)
		m.to.runClient(t, exitOK, "queue", "set", "orders.fifo", "MaximumMessageSize=1024")
		for _, body := range []string{"first", strings.Repeat("x", 2000), "third"} {
			m.sendOrder(t, body)
			m.passAnHour(t)
		}
		m.from.runClient(t, exitOK, "queue", "send", "orders.fifo", "other", "--group", "h", "--deduplication-id", "other")

		m.want(t, "python move.py aws sqsd orders.fifo", exitFailed, "an earlier message of its group", "messages remain in")
		if got := bodies(receive(t, m.to.client(), new("orders.fifo"), 10)); got != "first other" {
			t.Errorf("received %q", got)
		}
	})
	t.Run("the way back keeps the policies on AWS", func(t *testing.T) {
		const onAWS, onSqsd = `"StringNotEquals":{"aws:sourceVpce":"vpce-1"}`, `"NotIpAddress":{"aws:SourceIp":"10.0.0.0/8"}`
		needProgram(t, "jq")
		m := startMigration(t, python)
		for p, condition := range map[*process]string{m.from: onAWS, m.to: onSqsd} {
			deny := `{"Statement":[{"Effect":"Deny","Principal":"*","Resource":"*","Condition":{` + condition + `},"Action":`
			p.runClient(t, exitOK, "queue", "set", "jobs-failed", "Policy="+deny+`"sqs:PurgeQueue"}]}`)
			p.runClient(t, exitOK, "topic", "create", "events", "--set", "Policy="+deny+`"sns:Publish"}]}`)
		}
		createQueue(t, m.to.client(), "mail")
		for _, queue := range []string{"jobs-failed", "mail"} {
			m.to.runClient(t, exitOK, "topic", "subscribe", "events", queue)
		}

		wantParts(t, m.follow(t, "Switch back", 1), "mail: new permission for topic events", "queue jobs-failed denies topic events")
		exported := m.from.runClient(t, exitOK, "queue", "export")
		if strings.Count(exported, "vpce-1") < 2 || strings.Contains(exported, "10.0.0.0/8") {
			t.Errorf("the policies on AWS were replaced:\n%s", exported)
		}
	})
	t.Run("a deleted dead-letter queue does not fail the script", func(t *testing.T) {
		m := startMigration(t, python)
		m.from.runClient(t, exitOK, "queue", "delete", "failed.fifo", "--yes")
		m.want(t, "python move.py aws sqsd orders.fifo", exitOK)
	})
	t.Run("the environment selects the server", func(t *testing.T) {
		m := startMigration(t, python)
		r := m.turnTo(t, "start/migration.md").replacing(t, "http://127.0.0.1:9324", m.to.endpoint)
		r.want(t, r.block(t, "Migration", 1)+"sqsd queue list", exitOK, "orders.fifo")
	})
	t.Run("the script needs a queue", func(t *testing.T) { startMigration(t, python).want(t, "python move.py", exitFailed, "usage") })
	t.Run("a shorter retention period stops the script", func(t *testing.T) {
		m := startMigration(t, python)
		m.sendOrder(t, "kept")
		m.to.runClient(t, exitOK, "queue", "set", "orders.fifo", "MessageRetentionPeriod=60")
		m.want(t, moveAll, exitFailed, "raise the new queue's MessageRetentionPeriod to 345600")
		wantCounters(t, m.from.client(), new("orders.fifo"), 1, 0)
	})
}

func TestRedriveAcrossServers(t *testing.T) {
	skipIfShort(t)
	python := pythonWithBoto3(t)
	t.Run("a redrive keeps a message without a source", func(t *testing.T) {
		m := startMigration(t, python)
		send(t, m.from.client(), new("jobs-failed"), "sent directly")
		m.want(t, m.block(t, "Move the dead letters", 3), exitFailed, "names no source queue")
		wantCounters(t, m.from.client(), new("jobs-failed"), 1, 0)
	})
	t.Run("a redrive returns shared dead letters to their own queues", func(t *testing.T) {
		m, sources := startMigration(t, python), []string{"jobs", "mail"}
		for _, name := range sources {
			m.from.runClient(t, exitOK, "queue", "create", name, "--dead-letter-queue", "jobs-failed", "--max-receives", "1")
			createQueue(t, m.to.client(), name)
			send(t, m.from.client(), &name, name)
			receive(t, m.from.client(), &name, 1)
			m.passAnHour(t)
			_, err := m.from.client().ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &name}) // dead-letters the message
			must(t, err)
		}
		m.follow(t, "Move the dead letters", 3)
		for _, name := range sources {
			if got := bodies(receive(t, m.to.client(), &name, 10)); got != name {
				t.Errorf("%s has %q", name, got)
			}
		}
	})
}
