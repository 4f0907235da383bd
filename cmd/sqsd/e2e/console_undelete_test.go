package e2e

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// startWithLostOrders starts a server with a queue that keeps the deleted messages "order-1" and so on.
func startWithLostOrders(t *testing.T, queue string, n int, flags ...string) (*process, *consoleClient, []types.Message) {
	t.Helper()
	p := startReady(t, 1, flags...)
	p.users(t, "queue create "+queue+" --keep-deleted 1h")
	return p, p.consoleClient(t), loseOrders(t, p.client(), p.client(), queue, n)
}

// linkIn returns the address of a page's first link with a label.
func linkIn(t *testing.T, page, label string) string {
	t.Helper()
	link := regexp.MustCompile(`<a href="([^"]*)">` + label + `</a>`).FindStringSubmatch(page)
	if link == nil {
		t.Fatalf("there is no link %q in\n%s", label, page)
	}
	return html.UnescapeString(link[1])
}

// restoreForm previews the undelete of the messages that match a text, and returns the confirmed form that restores them.
func (g *consoleClient) restoreForm(queue, find, selected string) url.Values {
	g.t.Helper()
	form := hiddenFields(g.shows("undelete?name="+queue+"&find="+find, selected+" selected"))
	form.Set("find", find)
	form.Set("what", "restore")
	form.Set("typed", queue)
	return form
}

func TestConsoleSearchesDeletedMessages(t *testing.T) {
	_, g, lost := startWithLostOrders(t, "q", 60)
	first := g.shows("deleted?name=q", "<b>60 deleted messages</b>")
	wantParts(t, first, "an anonymous client from 127.0.0.1", "New deletes are kept for 1h")
	second := g.shows(linkIn(t, first, "Next"), "Oldest")
	if strings.Count(first, "<details>") != 50 || strings.Count(second, "<details>") != 10 {
		t.Errorf("want pages of 50 and 10 messages:\n%s\n%s", first, second)
	}

	for query, want := range map[string]string{
		"find=order-6":               "<b>2 matches</b>",
		"find=" + *lost[0].MessageId: "<b>1 match</b>",
		"since=1h+ago&find=order-60": "<b>1 match</b>",
		"until=1h+ago":               "No kept message matches",
	} {
		g.shows("deleted?name=q&"+query, want)
	}

	found := g.shows("deleted?name=q&since=1h+ago&find=order-6", "")
	g.shows(linkIn(t, found, "Restore matching messages"), "2 messages are selected")
	g.shows(linkIn(t, found, "Restore"), "1 message is selected")
	wantParts(t, g.shows(linkIn(t, found, "View details"), "<h2>Deleted message</h2>"), "order-6", "<dt>From address</dt><dd>127.0.0.1")
}

func TestConsoleExplainsAnInvalidRangeAndKeepsIt(t *testing.T) {
	_, g, _ := startWithLostOrders(t, "q", 1)
	for _, c := range []struct{ path, since, until, why string }{
		{"deleted", "yesterday", "", "is not a time"},
		{"deleted", "2020-01-02T00:00Z", "2020-01-01T00:00Z", "before its start"},
		{"undelete", "", "2020-01-01T00:00", "has no time zone"},
		{"undelete", "1h", "", "needs an end"},
		{"undelete", "1h", "1m", "needs a fixed end"},
	} {
		page := g.sees(c.path+"?name=q&find=order&since="+c.since+"&until="+c.until, nil, http.StatusBadRequest, c.why)
		wantParts(t, page, `name="since" value="`+c.since+`"`, `name="until" value="`+c.until+`"`, `name="find" value="order"`)
	}
	g.sees("undelete?name=q", formOf(t, "preview="), http.StatusBadRequest, "Select the messages to restore")
}

func TestConsoleRestoresOnlyAConfirmedPreview(t *testing.T) {
	p, g, lost := startWithLostOrders(t, "q", 3)
	c := p.client()
	form := g.restoreForm("q", "order", "3 messages are")
	loseOrders(t, c, c, "q", 2)

	edited := formOf(t, form.Encode())
	edited.Set("find", "order-1")
	wantParts(t, g.sees("undelete?name=q", edited, http.StatusOK, "had no preview"), "2 messages are selected")

	form.Del("typed")
	question := g.sees("undelete?name=q", form, http.StatusBadRequest, "3 messages will be restored to queue q")
	wantParts(t, g.submits("undelete?name=q", form.Encode()+"&cancel=true", "was canceled"), `name="find" value="order"`)
	wantCounters(t, c, new("q"), 0, 0)

	g.confirms(question, "q", http.StatusOK, "<b>3 of 3 restored</b>")
	if again := consumeAll(t, c, "q"); !slices.Equal(sortedIDs(again), sortedIDs(lost)) {
		t.Errorf("the queue delivers %s", bodies(again))
	}
}

func TestRepeatedConsoleUndeleteRestoresNothingTwice(t *testing.T) {
	p, g, _ := startWithLostOrders(t, "q", 3)
	form := g.restoreForm("q", "order", "3 messages are")
	g.sees("undelete?name=q", form, http.StatusOK, "3 of 3 restored")
	consumeAll(t, p.client(), "q")

	wantParts(t, g.sees("undelete?name=q", form, http.StatusOK, "had no further effect"), "3 of 3 restored")
	form.Set("once", "another tab")
	wantParts(t, g.sees("undelete?name=q", form, http.StatusOK, "0 of 3 restored"), "3 messages had been erased or restored")
	wantCounters(t, p.client(), new("q"), 0, 0)
}

func TestLargeConsoleUndeleteOutlastsItsRequest(t *testing.T) {
	p, g, _ := startWithLostOrders(t, "q", 250)
	resp, err := g.PostForm(g.console+"undelete?name=q", g.restoreForm("q", "order", "250 messages are"))
	must(t, err)
	wantParts(t, body(t, resp), " of 250 restored")

	progress := "undeleted?" + resp.Request.URL.RawQuery
	eventually(t, func() bool { return strings.Contains(g.shows(progress, ""), "<b>250 of 250 restored</b>.") })
	wantCounters(t, p.client(), new("q"), 250, 0)
	g.sees("undeleted?name=q&run=other", nil, http.StatusNotFound, "does not know this undelete")
}

func TestConsoleUndeleteOfAnIncompletePreviewLeadsToTheRest(t *testing.T) {
	p, g, _ := startWithLostOrders(t, "q", 2)
	form := g.restoreForm("q", "order", "2 messages are")
	form.Set("previewed-more", "true")
	loseOrders(t, p.client(), p.client(), "q", 3) // as if the preview had not reached them

	result := g.sees("undelete?name=q", form, http.StatusOK, "later messages may still be deleted")
	consumeAll(t, p.client(), "q") // the restored ones must not be selected again
	g.shows(linkIn(t, result, "Preview the remaining messages"), "3 messages are selected")
}

func TestConsolePausesAFIFOQueueAndReportsRefusals(t *testing.T) {
	p, g, _ := startWithLostOrders(t, "q.fifo", 2)
	p.users(t, "queue send q.fifo later --group g --deduplication-id later")
	receive(t, p.client(), new("q.fifo"), 1)

	form := g.restoreForm("q.fifo", "order", "2 messages are")
	wantParts(t, g.sees("undelete?name=q.fifo", form, http.StatusBadRequest, "must be paused first"), "Pause queue", `value="order"`)
	wantParts(t, g.submits("undelete?name=q.fifo", "what=pause&find=order", "The queue was paused."), "Restore 2 messages")

	result := g.sees("undelete?name=q.fifo", form, http.StatusOK, "2 messages could not be restored: A message of its group is in flight")
	g.shows(linkIn(t, result, "Preview the remaining messages"), "2 messages are selected")
}

func TestConsoleSaysHowToKeepDeletedMessages(t *testing.T) {
	_, g := startWithJobs(t)
	page := g.shows("deleted?name=jobs", "<code>sqsd queue set jobs --keep-deleted 24h</code>")
	g.shows(linkIn(t, page, "Keep deleted messages"), `<input id="sqsd:keep-deleted"`)
	g.submits(jobsSettings, "sqsd:keep-deleted=2h", "The changes were saved.")
	g.shows("deleted?name=jobs", "keeps deleted messages for 2h, but has none now")
}

func TestConsoleOffersLoneRedeliveryOnlyToFIFOQueues(t *testing.T) {
	p, g := startWithJobs(t)
	g.misses(jobsSettings, `name="sqsd:redelivery"`)
	p.users(t, "queue create q.fifo")
	g.submits("settings?name=q.fifo", "sqsd:redelivery=alone", `name="sqsd:redelivery" value="alone"`)
}

func TestConsoleCountsKeptMessages(t *testing.T) {
	p, g, _ := startWithLostOrders(t, "shop-q", 3)
	p.users(t, "quota set shop- --max-bytes 1MiB")
	g.shows("queue?name=shop-q", "<dt>Kept after their delete</dt><dd>3 <small>")
	wantParts(t, g.shows("quotas", `"Kept messages">3<`), " B kept)")
	g.shows("remove?name=shop-q", "<b>3 kept messages</b> will be erased")
	for _, what := range []string{"messages", "queue"} {
		g.sees("remove?name=shop-q", formOf(t, "what="+what), http.StatusBadRequest, "So will 3 kept messages")
	}
}

func TestConsoleShowsWhenAMessageWasDeadLettered(t *testing.T) {
	p := startReady(t, 1)
	g := p.consoleClient(t)
	p.users(t, "queue create q --dead-letter-queue failed --max-receives 1 --set VisibilityTimeout=0")
	send(t, p.client(), new("q"), "poison")
	g.misses("queue?name=q", "Dead-lettered")
	eventually(t, func() bool {
		_, err := p.client().ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("q")})
		must(t, err)
		return strings.Contains(g.shows("queue?name=failed", ""), "<dt>Dead-lettered</dt>")
	})
}

func TestReadOnlyConsoleOnlyPreviewsAnUndelete(t *testing.T) {
	p, g, _ := startWithLostOrders(t, "q", 2, "--console", "read-only")
	g.shows("deleted?name=q", "order-2")
	g.misses("deleted?name=q", "undelete?")
	g.misses("undelete?name=q&find=order", `value="restore"`)

	g.sees("undelete?name=q", g.restoreForm("q", "order", "2 messages are"), http.StatusForbidden, "read-only")
	g.sees("undelete?name=q", formOf(t, "what=pause&find=order"), http.StatusForbidden, "read-only")
	wantCounters(t, p.client(), new("q"), 0, 0)
}

func TestOnlyOperatorsSeeDeletedMessagesInTheConsole(t *testing.T) {
	p := startReady(t, 1, "--access", "enforce")
	operator, consumer := p.addUser(t, "ops", "operator"), p.addUser(t, "mail", "consumer")
	p.users(t, "queue create q --keep-deleted 1h")
	loseOrders(t, p.by(operator), p.by(consumer), "q", 2)
	logIn := func(k pair) *consoleClient {
		g := p.consoleClient(t)
		g.sees("login", url.Values{"key": {k.AccessKeyId}, "secret": {k.SecretAccessKey}}, http.StatusOK, "Log out")
		return g
	}
	ops, mail := logIn(operator), logIn(consumer)

	ops.shows(linkIn(t, ops.shows("queue?name=q", ""), "Deleted"), "mail (key "+consumer.AccessKeyId+") from 127.0.0.1")
	form := ops.restoreForm("q", "order", "2 messages are")
	mail.misses("queue?name=q", "deleted?")
	for _, path := range []string{"deleted", "deleted-message", "undelete", "undeleted"} {
		mail.sees(path+"?name=q", form, http.StatusForbidden, "needs sqs:StartMessageMoveTask")
	}

	ops.sees("undelete?name=q", form, http.StatusOK, "2 of 2 restored")
	p.waitLog(t, "action=Undelete queue=q")
}
