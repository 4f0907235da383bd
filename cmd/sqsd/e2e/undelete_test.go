package e2e

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
)

// consumeAll receives and deletes all visible messages, each batch backwards, and returns them in the order of their receive.
func consumeAll(t *testing.T, c *sqs.Client, queue string) (all []types.Message) {
	t.Helper()
	for {
		got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &queue, MaxNumberOfMessages: 10})
		must(t, err)
		if len(got.Messages) == 0 {
			return all
		}

		all = append(all, got.Messages...)
		batch := &sqs.DeleteMessageBatchInput{QueueUrl: &queue}
		for _, m := range slices.Backward(got.Messages) {
			batch.Entries = append(batch.Entries, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
		}
		_, err = c.DeleteMessageBatch(t.Context(), batch)
		must(t, err)
	}
}

// loseOrders sends the messages "order-1" and so on, and lets a consumer delete them.
func loseOrders(t *testing.T, producer, consumer *sqs.Client, queue string, n int) []types.Message {
	t.Helper()
	batch := &sqs.SendMessageBatchInput{QueueUrl: &queue}
	for i := 1; i <= n; i++ {
		entry := types.SendMessageBatchRequestEntry{Id: new(fmt.Sprint(i)), MessageBody: new(fmt.Sprint("order-", i))}
		if strings.HasSuffix(queue, ".fifo") {
			entry.MessageGroupId = new("g")
			entry.MessageDeduplicationId = entry.Id
		}

		batch.Entries = append(batch.Entries, entry)
		if i%10 == 0 || i == n {
			_, err := producer.SendMessageBatch(t.Context(), batch)
			must(t, err)
			batch.Entries = nil
		}
	}
	return consumeAll(t, consumer, queue)
}

func sortedIDs(messages []types.Message) (ids []string) {
	for _, m := range messages {
		ids = append(ids, *m.MessageId)
	}
	slices.Sort(ids)
	return ids
}

// keptRange returns the flags that select all messages that a queue keeps now, as a preview prints them.
func keptRange(t *testing.T, p *process, queue string) string {
	t.Helper()
	preview := p.wantOutput(t, "queue undelete "+queue+" --find order --dry-run", exitOK, "would be restored")
	times := regexp.MustCompile(`deleted from (\S+) to (\S+)`).FindStringSubmatch(preview)
	last, err := time.Parse(time.RFC3339, times[2])
	must(t, err)
	eventually(t, func() bool { return time.Since(last) > 10*time.Millisecond }) // later deletes must be outside
	return " --since " + times[1] + " --until " + times[2]
}

func TestRepeatedUndeleteRestoresNothingTwice(t *testing.T) {
	p := startReady(t, 1)
	c := p.client()
	for queue, server := range map[string]string{"via-admin": "--data-dir " + p.dir, "via-sqs": "--endpoint " + p.endpoint} {
		p.users(t, "queue create "+queue+" --keep-deleted 1h")
		lost := loseOrders(t, c, c, queue, 120)
		undelete := strings.Fields("queue undelete " + queue + " --yes " + server + keptRange(t, p, queue))

		wantParts(t, runCurrent(t, undelete...), "120 by an anonymous client from 127.0.0.1", "keep their age", "120 of 120 restored")
		if again := consumeAll(t, c, queue); !slices.Equal(sortedIDs(again), sortedIDs(lost)) {
			t.Errorf("%s delivers %s", queue, bodies(again))
		}

		if printed, code := runCLI(t, undelete...); code != exitFailed || !strings.Contains(printed, "no kept message matches") {
			t.Errorf("%s: the repetition exits with %d: %s", queue, code, printed)
		}
		wantCounters(t, c, &queue, 0, 0)
	}
	p.waitLog(t, `action="UndeleteMessages via-admin`)
	p.waitLog(t, "action=Undelete queue=via-sqs changes=[] messages=10")
}

func TestUndeleteRestoresTheOrderOfAPausedFIFOQueue(t *testing.T) {
	p := startReady(t, 1)
	c := p.client()
	p.users(t, "queue create q.fifo --keep-deleted 1h")
	lost := loseOrders(t, c, c, "q.fifo", 25)
	undelete := "queue undelete q.fifo --yes" + keptRange(t, p, "q.fifo")
	p.users(t, "queue send q.fifo later --group g --deduplication-id later")
	held := receive(t, c, new("q.fifo"), 1)[0]

	p.wantOutput(t, undelete, exitFailed, "nothing was changed: run sqsd queue pause q.fifo")
	p.users(t, "queue pause q.fifo")
	p.wantOutput(t, undelete, exitFailed, "0 of 25 restored", "could not restore 25 messages: A message of its group is in flight")

	_, err := c.ChangeMessageVisibility(t.Context(), &sqs.ChangeMessageVisibilityInput{
		QueueUrl: new("q.fifo"), ReceiptHandle: held.ReceiptHandle,
	})
	must(t, err)
	p.wantOutput(t, undelete, exitOK, "25 of 25 restored", "sqsd queue resume q.fifo")
	p.users(t, "queue resume q.fifo")
	if got, want := bodies(consumeAll(t, c, "q.fifo")), bodies(lost)+" later"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestUndeleteExplainsMistakesAndChangesNothing(t *testing.T) {
	p := startReady(t, 1)
	c := p.client()
	p.users(t, "queue create plain")
	p.users(t, "queue create q --keep-deleted 1h")
	loseOrders(t, c, c, "q", 1)

	for words, want := range map[string]string{
		"undelete q --yes":            "select messages with",
		"undelete q --yes --since 1h": "needs an end",
		"undelete q --yes --since 2020-01-02T00:00Z --until 2020-01-01T00:00Z": "before its start",
		"undelete q --yes --until 2020-01-01T00:00":                            "has no time zone",
		"undelete plain --yes --find order":                                    "sqsd queue set plain --keep-deleted 24h",
		"undelete absent --yes --find order":                                   "does not exist",
		"peek q --since 1h":                                                    "need --deleted",
	} {
		p.wantOutput(t, "queue "+words, exitFailed, want)
	}
	p.wantOutput(t, "queue peek plain --deleted", exitOK, "sqsd queue set plain --keep-deleted 24h")
	wantCounters(t, c, new("q"), 0, 0)
}

func TestUndeleteOfAMissingIDRestoresTheOthersAndFails(t *testing.T) {
	p := startReady(t, 1)
	p.users(t, "queue create q --keep-deleted 1h")
	lost := loseOrders(t, p.client(), p.client(), "q", 3)

	const unknown = "0f8fad5b-d9cb-469f-a165-70867728950e"
	p.wantOutput(t, "queue undelete q --yes --id "+*lost[1].MessageId+","+unknown, exitFailed, "matches the ID "+unknown, "1 of 1 restored")
}

func TestOnlyOperatorsReadAndRestoreDeletedMessages(t *testing.T) {
	p := startReady(t, 1, "--access", "enforce")
	operator, consumer := p.addUser(t, "ops", "operator"), p.addUser(t, "mail", "consumer")
	p.users(t, "queue create q --keep-deleted 1h")
	loseOrders(t, p.by(operator), p.by(consumer), "q", 2)
	run := func(k pair, wantCode int, words string) string {
		t.Helper()
		useKey(t, k)
		return p.runClient(t, wantCode, strings.Fields("queue "+words)...)
	}

	for _, words := range []string{"peek q --deleted", "undelete q --find order --yes"} {
		wantParts(t, run(consumer, exitFailed, words), "not authorized to perform: sqs:StartMessageMoveTask")
	}
	wantParts(t, run(operator, exitOK, "peek q --deleted"), "by mail (key "+consumer.AccessKeyId+") from 127.0.0.1")
	wantParts(t, run(operator, exitOK, "undelete q --find sqsd:deleted-by=mail --yes"), "2 of 2 restored")

	p.waitLog(t, "action=Undelete queue=q")
	if n := len(regexp.MustCompile("outcome=OK .* action=PeekDeleted").FindAllString(p.stderr.String(), -1)); n != 1 {
		t.Errorf("%d audit lines for the operator's peeks, want 1:\n%s", n, p.stderr)
	}
}

func TestKeptMessageNeedsItsEncryptionKey(t *testing.T) {
	skipIfShort(t)
	old, rest := newEncryptionKey(), newEncryptionKey()
	p, file, id := startEncrypting(t, old+rest)
	p.users(t, "queue set jobs --keep-deleted 1h")
	loseOrders(t, p.client(), p.client(), "jobs", 1)
	p.wantOutput(t, "queue peek jobs --deleted", exitOK, "order-1")

	replaceKeys(t, file, rest)
	p.wantMissingKey(t, id)
	replaceKeys(t, file, old+rest)
	p.waitLog(t, "no stored message needs a missing encryption key any more")

	p.wantOutput(t, "queue undelete jobs --find order-1 --yes", exitOK, "1 of 1 restored")
	if got := bodies(consumeAll(t, p.client(), "jobs")); got != "order-1" {
		t.Errorf("got %q", got)
	}
}

func TestKeptMessagesGiveWayToAQuota(t *testing.T) {
	skipIfShort(t)
	p := startReady(t, 1)
	c := p.client()
	p.users(t, "quota set shop- --max-bytes 1MiB")
	p.users(t, "queue create shop-q --keep-deleted 1h")
	for range 15 {
		send(t, c, new("shop-q"), strings.Repeat("!", 100<<10))
		consumeAll(t, c, "shop-q")
	}

	p.waitLog(t, "that queue shop-q kept, because its quota is full")
	eventually(t, func() bool { return strings.Contains(p.users(t, "queue show shop-q"), "erased early to free space") })
	wantParts(t, p.users(t, "queue show shop-q"), "kept after their delete")
	wantParts(t, p.users(t, "quota list"), "0 B of 1.0 MiB (and ")
	printed, _ := p.tryUsers(t, "doctor")
	wantParts(t, printed, "erased deleted messages before the end of their period", "shop-q")

	_, metrics := p.admin(t).get(t, "/metrics/queues")
	for _, name := range []string{"kept_messages", "kept_bytes", "kept_evicted_total"} {
		if !regexp.MustCompile(`sqsd_queue_` + name + `\{queue="shop-q"\} [1-9]`).MatchString(metrics) {
			t.Errorf("%s is not positive in\n%s", name, metrics)
		}
	}
}

func TestPurgeAndDeleteCountKeptMessages(t *testing.T) {
	p := startReady(t, 1)
	p.users(t, "queue create q --keep-deleted 1h")
	loseOrders(t, p.client(), p.client(), "q", 3)
	p.users(t, "queue set q --keep-deleted off")

	stdin := os.Stdin
	defer func() { os.Stdin = stdin }()
	os.Stdin = nil // reads fail, which declines the prompt
	p.wantOutput(t, "queue purge q", exitFailed, "So will 3 kept messages")
	wantParts(t, p.runClient(t, exitFailed, "queue", "delete", "q"), "So will 3 kept messages")
}

func TestAdminAPIRestoresThePreviewedMessages(t *testing.T) {
	p := startReady(t, 1)
	c := p.client()
	p.users(t, "queue create q --keep-deleted 1h")
	loseOrders(t, c, c, "q", 2)

	api := p.atSocket()
	var preview triage.Preview
	_, text := api.get(t, "/queues/q/undelete?find=order")
	must(t, json.Unmarshal([]byte(text), &preview))
	loseOrders(t, c, c, "q", 3)

	selection, err := json.Marshal(preview.Selection)
	must(t, err)
	resp, err := api.http.Post(api.endpoint+"/queues/q/undelete", "application/json", strings.NewReader(string(selection)))
	must(t, err)
	if got := body(t, resp); resp.StatusCode != http.StatusOK || preview.Count != 2 || strings.TrimSpace(got) != `{"restored":2}` {
		t.Errorf("got %s after the preview %s", got, text)
	}
}

func TestTestModeFollowsAnUndeleteOnItsOwnClock(t *testing.T) {
	p := start(t, "--test")
	c := p.client()
	run := func(wantCode int, words string) string {
		t.Helper()
		return p.runClient(t, wantCode, strings.Fields("queue "+words)...)
	}
	run(exitOK, "create q --keep-deleted 1d --set MessageRetentionPeriod=1h")
	loseOrders(t, c, c, "q", 1)
	p.ask(t, http.MethodPost, "advance?seconds=7200")

	undelete := "undelete q --yes --until " + triage.FormatTime(time.Now().Add(time.Hour))
	wantParts(t, run(exitFailed, undelete), "retention period of 1h has ended for 1 message", "0 of 1 restored")
	run(exitOK, "set q MessageRetentionPeriod=1d")
	run(exitOK, undelete)
	wantParts(t, run(exitOK, "peek q"), "timeline: sent,", "deleted, +2h", "undeleted")

	consumeAll(t, c, "q")
	p.ask(t, http.MethodPost, "reset?keep=queues")
	wantParts(t, run(exitOK, "peek q --deleted"), "q keeps deleted messages for 1d, but has none now")
}

func TestKeptCopyOfATopicIsFoundInItsEnvelope(t *testing.T) {
	p := startReady(t, 1)
	p.users(t, "queue create q --keep-deleted 1h")
	topics := p.topics("any")
	topic := createTopic(t, topics, "news")
	subscribe(t, topics, topic, "q", nil)
	publish(t, topics, topic, "order-1")
	lost := consumeAll(t, p.client(), "q")

	p.wantOutput(t, "queue peek q --deleted --find order-1", exitOK, "in an envelope from "+*topic)
	p.wantOutput(t, "queue undelete q --find order-1 --yes", exitOK, "1 of 1 restored")
	if got := bodies(consumeAll(t, p.client(), "q")); got != bodies(lost) {
		t.Errorf("got %s, want %s", got, bodies(lost))
	}
}

func TestPeekShowsWhenAMessageWasDeadLettered(t *testing.T) {
	p := startReady(t, 1)
	p.users(t, "queue create q --dead-letter-queue failed --max-receives 1 --set VisibilityTimeout=0")
	send(t, p.client(), new("q"), "poison")
	eventually(t, func() bool {
		_, err := p.client().ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("q")})
		must(t, err)
		return regexp.MustCompile(`\n  dead-lettered \d{4}-\S+Z\n`).MatchString(p.users(t, "queue peek failed"))
	})
}
