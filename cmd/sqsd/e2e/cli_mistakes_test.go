package e2e

import (
	"fmt"
	"testing"

	"sqsd/wire"
)

func TestCLIValidatesAccountAndResourceTypeOfURLsAndARNs(t *testing.T) {
	p := startWithTopics(t)
	run := p.terminal(t, "any")
	forms := func(account string) []string {
		return []string{wire.QueueURL(p.endpoint, account, "jobs"), wire.QueueARN("us-east-1", account, "jobs")}
	}
	for _, line := range []string{
		"queue send %s m", "queue show %s", "queue peek %s", "queue set %s DelaySeconds=0", "queue delete-messages %s --find m --dry-run",
		"queue purge %s --yes", "queue create other --dead-letter-queue %s", "queue redrive dead --to %s", "topic subscribe news %s",
	} {
		for _, own := range forms(wire.DefaultAccount) {
			run(fmt.Sprintf(line, own), 0)
		}
		for _, foreign := range forms("123456789012") {
			run(fmt.Sprintf(line, foreign), 1, "123456789012", wire.DefaultAccount)
		}
		run(fmt.Sprintf(line, wire.TopicARN("us-east-1", wire.DefaultAccount, "jobs")), 1, "is a topic, but a queue is required")
	}
	run("topic show "+forms(wire.DefaultAccount)[0], 1, "is a queue, but a topic is required")
	run("topic show "+wire.TopicARN("eu-west-1", wire.DefaultAccount, "news"), 0, "DisplayName News")
	run("queue show arn:aws:sqs:jobs", 1, "is not the name, URL or ARN of a queue")
}

func TestRegionOfAQueueARNMattersOnlyWithAuthentication(t *testing.T) {
	signed, _ := startTeam(t)
	for p, code := range map[*process]int{startReady(t, 1): exitOK, signed: exitFailed} {
		run := p.terminal(t, "admin")
		run("queue create regional", exitOK)
		for _, line := range []string{"queue send %s m", "queue create other --dead-letter-queue %s"} {
			run(fmt.Sprintf(line, wire.QueueARN("eu-west-1", wire.DefaultAccount, "regional")), code)
			run(fmt.Sprintf(line, wire.QueueARN("us-east-1", wire.DefaultAccount, "regional")), exitOK)
		}
	}
}

func TestAPIErrorNamesTheFlag(t *testing.T) {
	run := startWithTopics(t).terminal(t, "any")
	run("queue create q.fifo", 0)
	run("topic create t.fifo", 0)
	for _, send := range []string{"queue send q.fifo m", "topic publish t.fifo m", "topic publish t.fifo m --dry-run"} {
		run(send, 1, "--group for MessageGroupId")
		run(send+" --group g", 1, "--deduplication-id for MessageDeduplicationId")
		run(send+" --group g --deduplication-id d --attribute n:Number=x", 1, "--attribute for MessageAttributes")
	}
}

func TestSwappedPortsAreExplained(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	run := p.terminal(t, "any")
	for _, command := range []string{"queue list", "topic list"} {
		run(command+" --endpoint "+p.admin(t).endpoint, 1, "This is the admin endpoint", "--listen")
	}
	for _, command := range []string{"doctor", "user add u"} {
		run(command+" --admin "+p.endpoint, 1, "is the SQS endpoint, not the admin endpoint")
	}
	_, page := p.get(t, "/console/")
	wantParts(t, page, "The console is at the admin endpoint")
}

func TestAdminCommandsRecognizeTestMode(t *testing.T) {
	p := startWithTopics(t)
	run := p.terminal(t, "any")
	for _, flag := range []string{"", " --admin " + p.endpoint} {
		run("doctor"+flag, 0, "test mode", "no problems found in 2 queues and 2 topics")
		run("status"+flag, 0, "test mode", "queues 2")
		for _, command := range []string{"members", "shards", "user add u", "backup -", "safe-to-stop", "recover"} {
			run(command+flag, 1, "this command needs a regular server")
		}
	}
	run("queue delete jobs --yes", 0)
	run("doctor", 1, "queue jobs does not exist")
}
