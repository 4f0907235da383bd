package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/node"
	"sqsd/node/codec"
)

const rateTag, inFlightTag = "sqsd:delivery-rate", "sqsd:max-in-flight"

func limitsFile(t *testing.T) string {
	const list = "- {name: jobs, attributes: {VisibilityTimeout: 0}, tags: " +
		"{'sqsd:retry-backoff': 10m, 'sqsd:delivery-rate': 1/h, 'sqsd:max-in-flight': 20}}"
	file := filepath.Join(t.TempDir(), "queues.yaml")
	must(t, os.WriteFile(file, []byte(list), 0o600))
	return file
}

// startThrottled starts a server whose queue "jobs" has one message in backoff, and two that wait for the delivery rate.
func startThrottled(t *testing.T) *process {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1", "--queues", limitsFile(t))
	c := p.client()
	eventually(t, func() bool { return len(attributesOf(t, c, "jobs", backoffTag, rateTag, inFlightTag)) == 3 })
	for range 3 {
		send(t, c, new("jobs"), "m")
	}
	receive(t, c, new("jobs"), 1)
	return p
}

func TestAdminAPIAndMetricsShowWhyAQueueDoesNotDeliver(t *testing.T) {
	p := startThrottled(t).admin(t)
	scaledBy := regexp.MustCompile(`sqsd_\w+{.*}`).FindString(readDoc(t, "deploy/keda.yml"))
	for path, parts := range map[string][]string{
		"/status":         {`"inFlight":1,"inBackoff":1`},
		"/queues":         {`"deliveryRate":"1/h burst=1","maxInFlight":20,"inBackoff":1,"blockedBy":"delivery_rate"`},
		"/queues/summary": {`"blockedQueues":[{"name":"jobs"`, `"queuesWithDeliveryLimits":1`},
		"/metrics/queues": {
			`sqsd_queue_blocked{queue="jobs",reason="delivery_rate"} 1`, `sqsd_queue_messages_in_backoff{queue="jobs"} 1`,
			`sqsd_queue_messages{queue="jobs",state="in_flight"} 1`, scaledBy + " 1",
		},
	} {
		_, body := p.get(t, path)
		wantParts(t, body, parts...)
	}
}

func TestStatusNamesTheFairShareWhileATenantWaits(t *testing.T) {
	dir := shortDir(t)
	p := start(t, "--data-dir", dir, "--shards", "1")
	p.runQueue(t, exitOK, "create", "jobs", "--set", "VisibilityTimeout=1h", "--fair-share", "consumers")
	c, jobs := p.client(), new("jobs")
	sendFor := func(tenant string) {
		_, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: jobs, MessageBody: new("m"), MessageGroupId: &tenant})
		must(t, err)
	}
	for range 6 {
		sendFor("quiet")
	}
	receive(t, c, jobs, 5)
	for range 60 {
		sendFor("bulk")
		_, err := c.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: jobs, ReceiptHandle: receive(t, c, jobs, 1)[0].ReceiptHandle})
		must(t, err)
	}

	const cause, remedy = "tenant waits because it holds 5 messages", "sqsd queue set jobs --fair-share deliveries"
	wantParts(t, runCurrent(t, "status", "--data-dir", dir), cause, remedy)
	wantParts(t, runCurrent(t, "doctor", "--data-dir", dir), cause, remedy)
	wantParts(t, p.runQueue(t, exitOK, "show", "jobs"), cause, remedy)
	p.consoleClient(t).sees("queue?name=jobs", nil, http.StatusOK, "<code>"+remedy+"</code>")
}

func TestBackoffIsShownAndEndedInTheConsole(t *testing.T) {
	p := startThrottled(t)
	g := p.consoleClient(t)
	// A change in the console refreshes its cached counts.
	g.sees("settings?name=jobs", formOf(t, "form=tags&tag=team&tag-value=shop"), http.StatusOK, "The changes were saved.")
	g.sees("./", nil, http.StatusOK, "<small>at its delivery rate</small> <small>1 in backoff</small>")
	for _, part := range []string{"The queue is at its delivery rate.", ">in backoff, ", "Retry now"} {
		g.sees("queue?name=jobs&state=in+backoff", nil, http.StatusOK, part)
	}
	g.sees("retry?name=jobs", nil, http.StatusOK, "1 message waits for a retry")
	g.sees("retry?name=jobs", formOf(t, ""), http.StatusOK, "The backoff of the waiting messages was ended.")
	if got := attributesOf(t, p.client(), "jobs", "All"); got["ApproximateNumberOfMessages"] != "3" {
		t.Errorf("the queue has %v", got)
	}
}

func TestQueueFilePostponesOnlyTheSettingsThatTheFormatLacks(t *testing.T) {
	skipIfShort(t)
	m, file := newMembership(t, 3), limitsFile(t)
	args := func(n int, more ...string) []string {
		return m.BootstrapArgs(n, 3, append(more, "--shards", "1", "--queues", file)...)
	}
	first, _, held := startChild(t, args(1)...), startChild(t, args(2)...), startChild(t, args(3, "--max-format", "6")...)
	first.waitReady(t)
	eventually(t, func() bool {
		_, err := first.client().GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: new("jobs")})
		return err == nil && attributesOf(t, first.client(), "jobs", backoffTag)[backoffTag] != ""
	})
	wantParts(t, first.runClient(t, exitFailed, "queue", "retry", "jobs", "--data-dir", m.Dirs[0]), "need data format 7")
	held.wantStop(t)
	startChild(t, args(3)...)
	eventually(t, func() bool { return len(attributesOf(t, first.client(), "jobs", rateTag, inFlightTag)) == 2 })
}

func TestUpgradeLeavesLimitsInactiveUntilTheyAreSetAgain(t *testing.T) {
	eachReleaseSince(t, int(codec.FormatDeliveryLimits)-1, func(t *testing.T, r *release) {
		if r.Format >= int(codec.FormatDeliveryLimits) {
			t.Skip("this release has delivery limits")
		}
		m, file := newMembership(t, 3), limitsFile(t)
		nodes := m.bootstrap(t, r.program(), 3, 1)
		queue := func(code int, args ...string) string {
			return nodes[0].runClient(t, code, append([]string{"queue", "--data-dir", m.Dirs[0]}, args...)...)
		}
		eventually(t, func() bool { // a new cluster takes a moment to reach its release's format
			probe := &sqs.CreateQueueInput{QueueName: new("probe"), Tags: map[string]string{backoffTag: "1s"}}
			_, err := nodes[0].client().CreateQueue(t.Context(), probe)
			return err == nil
		})
		wantParts(t, queue(exitOK, "apply", file), rateTag+", but it has no effect")
		wantParts(t, queue(exitFailed, "retry", "jobs"), "runs release 0.5.0 or earlier")
		for i := range nodes {
			wantParts(t, queue(exitOK, "list"), "jobs 0 0 0 0B - retry backoff")
			nodes[i].wantStop(t)
			nodes[i] = startChild(t, m.BootstrapArgs(i+1, 3)...)
			nodes[i].waitReady(t)
		}
		p := &nodes[0].process
		p.waitLog(t, fmt.Sprintf("to %d; older binaries", node.NewestFormat))
		tags := "form=tags&tag=team&tag-value=a&tag=" + rateTag + "&tag-value=1/h" // saving another tag must not activate it
		p.consoleClient(t).sees("settings?name=jobs", formOf(t, tags), http.StatusOK, "The changes were saved.")
		p.consoleClient(t).sees("queue?name=jobs", nil, http.StatusOK, rateTag+" is not in effect")
		diagnosis, _ := runCLI(t, "doctor", "--data-dir", m.Dirs[0])
		wantParts(t, diagnosis, "--delivery-rate '1/h burst=1'", "--max-in-flight '20'")
		wantParts(t, queue(exitOK, "apply", file), "1/h (not in effect)", "20 (not in effect)")
		wantParts(t, queue(exitOK, "list"), "delivery rate 1/h burst=1; in-flight limit 20")
	})
}
