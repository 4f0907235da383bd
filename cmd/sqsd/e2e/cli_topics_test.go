package e2e

import (
	"strings"
	"testing"
)

// terminal returns a function that runs a command line against a server, and checks its exit code and parts of its output.
func (p *process) terminal(t *testing.T, user string) func(line string, code int, parts ...string) string {
	return func(line string, wantCode int, parts ...string) string {
		t.Helper()
		t.Setenv("AWS_ENDPOINT_URL_SQS", p.endpoint)
		t.Setenv("AWS_ENDPOINT_URL_SNS", p.endpoint)
		t.Setenv("AWS_ACCESS_KEY_ID", user)
		t.Setenv("AWS_SECRET_ACCESS_KEY", user)
		said, code := runCLI(t, strings.Fields(line)...)
		if code != wantCode {
			t.Fatalf("sqsd %s: exit code %d: %s", line, code, said)
		}
		wantParts(t, said, parts...)
		return said
	}
}

func TestCLISubscriptionKeepsItsGrantsOnlyWhileNeeded(t *testing.T) {
	p, _ := startTeam(t)
	run := p.terminal(t, "admin")
	wantGrant := func(queue string, want bool) {
		t.Helper()
		if said := run("queue show "+queue, 0); strings.Contains(said, "sns.amazonaws.com") != want {
			t.Errorf("the grant of %s should be %v:\n%s", queue, want, said)
		}
	}
	run("topic create news", 0)
	run("queue create a", 0)
	run("queue create b", 0)
	subscription := strings.Fields(run("topic subscribe news a --dead-letter-queue shared", 0))
	run("topic subscribe news b --dead-letter-queue shared", 0)
	run("topic publish news m", 0)
	run("topic show news --data-dir "+p.dir, 0, "1 message published", "a 1 0 0 0 b 1 0 0 0")

	run("topic unsubscribe "+subscription[len(subscription)-1], 0)
	wantGrant("a", false)
	wantGrant("shared", true)
	run("topic subscribe news b --dead-letter-queue own", 0)
	wantGrant("shared", false)
	run("queue show own", 0, "dead-letter queue for the subscription of b to topic news")

	run("queue set b Policy=", 0, "Warning: topic news: queue b has no policy")
	run("topic publish news m --dry-run", 0, "b depends on --access")
	run("topic publish news m --dry-run --data-dir "+p.dir, 0, "b dead-lettered", "sqsd topic subscribe news b")
	run("topic subscribe news b", 0)
	wantGrant("b", true)

	run("topic delete news", 1, "its 1 subscription will", "not confirmed")
	run("topic delete news --yes", 0)
	wantGrant("b", false)
	wantGrant("own", false)
}

func TestSubscribingAgainChangesOnlyTheGivenSettings(t *testing.T) {
	run := startWithTopics(t).terminal(t, "any")
	run(`topic subscribe news jobs --filter {"a":{"b":[1]}} --dead-letter-queue other`, 1, "--filter-scope for FilterPolicyScope")
	run("queue show other", 1)
	run(`topic subscribe news jobs --filter {"a":{"b":[1]}} --filter-scope body`, 0)
	run(`topic subscribe news jobs --filter {"a":{"b":[2]}}`, 0)
	run("topic show news", 0, `{"a":{"b":[2]}}`, "FilterPolicyScope MessageBody", "RawMessageDelivery true", `:dead"`)
	run("topic subscribe news jobs --filter-scope attributes", 1, "nested")
	run("topic subscribe news jobs --no-filter --raw=false --no-dead-letter-queue", 0)
	if said := run("topic show news", 0); strings.Contains(said, "  Filter") || strings.Contains(said, "  R") {
		t.Errorf("settings remain:\n%s", said)
	}
	run(`topic subscribe news jobs --filter {"k":["v"]}`, 0)
	run("topic publish news m --attribute k=v --dry-run", 0, "jobs delivered")
}

func TestPublishDryRunPredictsOutcomesOfCopies(t *testing.T) {
	run := startWithTopics(t).terminal(t, "any")
	for _, queue := range []string{"big", "gone", "lost", "small --set MaximumMessageSize=1KiB"} {
		run("queue create "+queue, 0)
	}
	run(`topic subscribe news big --filter {"total":[{"numeric":[">",100]}],"tags":["b"]}`, 0)
	run("topic subscribe news gone", 0)
	run("topic subscribe news lost --dead-letter-queue dead", 0)
	run("topic subscribe news small", 0)
	run("queue delete lost --yes", 0, "will be sent to dead")
	run("queue delete gone --yes", 0, "stays subscribed to topic news, so its copies will be dropped")

	publish := `topic publish news --attribute total:Number=250 --attribute tags:String.Array=["a","b"] ` + strings.Repeat("m", 2000)
	run(publish+" --dry-run", 0, "big delivered", "gone dropped queue gone does not exist", "jobs filtered", `attribute "kind" (missing)`,
		"lost dead-lettered", "small delivered", "2 of 5 subscribed queues")
	run(publish, 0)
	run("topic show news", 0, "1 message published", "big 1 0 0 0 gone 0 0 0 1 jobs 0 1 0 0 lost 0 0 1 0 small 1 0 0 0",
		"Problem: queue gone")
}

func TestCLIRedrivesSelectedDeadLettersOfASubscription(t *testing.T) {
	run := startWithTopics(t).terminal(t, "any")
	run("queue delete jobs --yes", 0, "will be sent to dead")
	run("topic publish news hello --attribute kind=x", 0)
	run("queue create jobs", 0)
	run("queue redrive dead --find hello --yes", 0, "move to jobs", "1 of 1 moved")
	run("queue peek jobs", 0, "hello")
}

func TestTopicCommandsNeedOnlyTheSNSEndpoint(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL_SNS", startWithTopics(t).endpoint)
	t.Setenv("AWS_ENDPOINT_URL", start(t, "--test").endpoint)
	wantParts(t, runCurrent(t, "topic", "subscribe", "orders.fifo", "jobs"), "allowed topic orders.fifo")
}

func TestTopicShowCountsDropsOfDeletedSubscriptions(t *testing.T) {
	p, _ := startFurnishedTopics(t)
	p.runClient(t, exitOK, "topic", "unsubscribe", "news", "missing")
	wantParts(t, p.runClient(t, exitOK, "topic", "show", "news"), "1 copy dropped for former subscriptions")
}
