package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"

	"sqsd/wire"
)

// topicTour lists the pages that show what populateTopics has prepared.
var topicTour = []tourPage{
	{"?drops", "<b>Queue missing does not exist.</b> Run <code>sqsd queue create missing</code>"},
	{"topics", "(2 failing)"},
	{"create-topic", "Create topic"},
	{"topic?name=news", ":000000000000:news</code>"},
	{"topic?name=" + longName, "FIFO topic"},
	{"subscribe?name=news", "Filter policy scope"},
	{"subscription?name=news&queue=pager", "Queue pager does not exist"},
	{"subscription?name=news&queue=mail", "&lt;b&gt;"},
	{"publish?name=news", "Dry run"},
	{"delete-topic?name=news", "<b>4 subscriptions</b>"},
	{"queue?name=archive", "Subscribed to 2 topics"},
	{"remove?name=archive", `href="subscription?name=news&amp;queue=archive"`},
	{"redrive?name=refused", "Dead-letter queue of 1 subscription"},
	{"topic?name=none", "The topic does not exist"},
}

var longStory = strings.Repeat("A long story. ", 80)

// populateTopics publishes a message that is delivered, filtered, dead-lettered and dropped.
func populateTopics(t *testing.T, p *process) {
	t.Helper()
	c := p.topics("any")
	for _, name := range []string{"archive", "mail", "refused"} {
		createQueue(t, p.client(), name)
	}
	topic := createTopic(t, c, "news")
	subscribe(t, c, createTopic(t, c, longName), "archive", nil)
	subscribe(t, c, topic, "missing", nil)
	subscribe(t, c, topic, "archive", nil)
	subscribe(t, c, topic, "mail", map[string]string{"FilterPolicy": `{"kind":["<b>"]}`})
	subscribe(t, c, topic, "pager", map[string]string{
		"RawMessageDelivery": "true", "RedrivePolicy": `{"deadLetterTargetArn":"` + queueARN("refused") + `"}`,
	})
	publish(t, c, topic, longStory)
}

// submits posts a form that must succeed.
func (g *consoleClient) submits(path, form, shows string) string {
	g.t.Helper()
	return g.sees(path, formOf(g.t, form), http.StatusOK, shows)
}

func (g *consoleClient) shows(path, text string) string {
	g.t.Helper()
	return g.sees(path, nil, http.StatusOK, text)
}

// logIn opens a session for an access key whose secret is its name.
func (p *process) logIn(t *testing.T, name string) *consoleClient {
	g := p.consoleClient(t)
	g.sees("login", url.Values{"key": {name}, "secret": {name}}, http.StatusOK, "Log out")
	return g
}

// testModeConsole returns a client for the console of a server in test mode.
func (p *process) testModeConsole(t *testing.T) *consoleClient {
	return &consoleClient{t: t, console: p.endpoint + "/_sqsd/console/"}
}

func startFurnishedTopics(t *testing.T) (*process, *consoleClient) {
	p := start(t, "--test")
	populateTopics(t, p)
	return p, p.testModeConsole(t)
}

func TestTopicPagesWorkInTestMode(t *testing.T) {
	_, g := startFurnishedTopics(t)
	for _, s := range topicTour {
		g.visits(s)
	}
}

func TestConsoleDryRunPredictsCopyCounts(t *testing.T) {
	_, g := startFurnishedTopics(t)
	wantParts(t, g.submits("publish?name=news", "dry-run&attribute=kind&attribute-value=<i>&body="+longStory, "nothing was published"),
		"<b>1 dropped</b>, <b>1 dead-lettered</b>, <b>1 filtered</b>, <b>1 delivered</b>",
		"Queue missing does not exist", "Queue pager does not exist", "attribute &#34;kind&#34; (the string &#34;&lt;i&gt;")
	for queue, figure := range map[string]string{
		"archive": "delivered</dt><dd>1<", "mail": "Filtered</dt><dd>1<", "pager": "Dead-lettered</dt><dd>1<", "missing": `"dropped">1<`,
	} {
		g.shows("subscription?name=news&queue="+queue, figure)
	}
}

func TestOverviewClearsDropWarningOnlyAfterFixAndExpiry(t *testing.T) {
	p, g := startFurnishedTopics(t)
	p.ask(t, http.MethodPost, "advance?seconds=7200")
	g.shows("", "1 dropped, most recently 2 h ago")
	g.submits("publish?name=news", "body=m", "published")
	g.submits("create", "name=missing", "Subscribed to 1 topic")
	g.shows("", "did not exist.</b> This has been corrected.")
	p.ask(t, http.MethodPost, "advance?seconds=7200")
	g.misses("", "dropped")
}

func TestConsoleRedrivesTheDeadLettersOfASubscription(t *testing.T) {
	p, g := startFurnishedTopics(t)
	createQueue(t, p.client(), "pager")
	g.shows("queue?name=refused&find=story", "Redrive matching messages")
	g.submits("redrive?name=refused", "find=story", "The redrive has started.")
	if got := receive(t, p.client(), new("pager"), 10); len(got) != 1 || *got[0].Body != longStory {
		t.Errorf("the subscribed queue got %q", bodies(got))
	}
}

func TestConsolePublishesTypedAttributesToAnEditedFilter(t *testing.T) {
	_, g := startFurnishedTopics(t)
	const edit = "subscription?name=news&queue=mail"
	g.submits(edit, `FilterPolicyScope=MessageBody&FilterPolicy={"a":{"b":[1]}}`, "<option selected>MessageBody")
	g.submits(edit, `FilterPolicyScope=MessageAttributes&FilterPolicy={"n":[{"numeric":[">",5]}],"to":["b"]}`, "saved")
	const form = `body=m&subject=Typed&attribute=n&attribute-kind=Number&attribute-value=7` +
		`&attribute=to&attribute-kind=String.Array&attribute-value=["a","b"]`
	if rows := strings.Count(g.submits("publish?name=news", "more&"+form, "Typed"), `name="attribute"`); rows != 4 {
		t.Errorf("the form has %d attribute rows, want 4", rows)
	}
	g.submits("publish?name=news", form, "<dt>Published</dt><dd>2</dd>")
	wantParts(t, g.shows("message?name=mail&place=1", "<bdi>Typed</bdi>"), "<td>Number</td>", "<td>String.Array</td>")
}

func TestTopicFormsExplainARejectionAndKeepTheInput(t *testing.T) {
	_, g := startFurnishedTopics(t)
	g.submits("create", "name=q", "created")
	for _, c := range []struct{ path, form, why, kept string }{
		{"create-topic", "name=<a>", "1 to 256 letters", `value="&lt;a&gt;"`},
		{"subscribe?name=news", "queue=typo", "Create it first", `value="typo"`},
		{"subscribe?name=news", "queue=mail", "subscribed already", `value="mail"`},
		{"subscribe?name=news", `queue=q&dead-letters="`, "must be a queue name", `value="&#34;"`},
		{"subscribe?name=news", `grant&queue=q&FilterPolicy={"a":{"b":[1]}}`, "nested filter policy", "}}</textarea>"},
		{"subscription?name=news&queue=mail", "grant&dead-letters=q&FilterPolicy=</textarea>", "FilterPolicy:", "&gt;</textarea>"},
		{"publish?name=" + longName, "dry-run&body=kept", "MessageGroupId", "kept</textarea>"},
		{"publish?name=" + longName, "dry-run&body=m&group=g", "MessageDeduplicationId", `value="g"`},
		{"delete-topic?name=news", "typed=new", "type the topic name: news", `value="new"`},
	} {
		wantParts(t, g.sees(c.path, formOf(t, c.form), http.StatusBadRequest, c.why), c.kept)
	}
	g.misses("settings?name=q", "sns.amazonaws.com")
}

func TestLargestTopicShowsItsFailingSubscriptionFirst(t *testing.T) {
	var queues, subscriptions strings.Builder
	for i := range wire.MaxSubscriptions {
		fmt.Fprintf(&queues, "- name: q%03d\n", i)
		fmt.Fprintf(&subscriptions, "    - queue: q%03d\n", i)
	}
	file := filepath.Join(t.TempDir(), "queues.yaml")
	must(t, os.WriteFile(file, []byte(queues.String()+"- topic: news\n  subscriptions:\n"+subscriptions.String()), 0o600))
	g := start(t, "--test", "--queues", file).testModeConsole(t)
	g.submits("remove?name=q777", "typed=q777&what=queue", "deleted")
	wantParts(t, g.shows("topic?name=news", "Queue q777 does not exist"), "1 to 50 of", `href="?name=news&amp;page=2"`)
	g.shows("topic?name=news&page=20", "q999")
	g.shows("topic?name=news&find=Q50", "q509")
	g.submits("publish?name=news", "dry-run&body=m", "<b>1 dropped</b>, <b>999 delivered</b>")
}

func TestConsoleKeepsQueueGrantsInSyncWithSubscriptions(t *testing.T) {
	p, _ := startTeam(t)
	g := p.logIn(t, "admin")
	g.submits("create-topic", "name=news", "The topic was created.")
	for _, name := range []string{"r", "dead"} {
		createQueue(t, p.member("admin"), name)
	}
	for _, step := range []struct{ path, form, shows, granted string }{
		{"subscribe?name=news", "queue=q", "has no policy that allows the topic", ""},
		{"subscription?name=news&queue=q", "regrant", "saved", "q"},
		{"publish?name=news", "body=m", "<dt>Copies delivered</dt><dd>1</dd>", "q"},
		{"subscription?name=news&queue=q", "grant&dead-letters=dead", "saved", "q dead"},
		{"subscribe?name=news", "grant&queue=r&dead-letters=dead", "was subscribed", "q r dead"},
		{"subscription?name=news&queue=q", "unsubscribe&typed=news", "was unsubscribed", "r dead"},
		{"subscription?name=news&queue=r", "grant&was-dead-letters=dead", "saved", "r"},
		{"delete-topic?name=news", "typed=news", "The topic was deleted.", ""},
	} {
		g.submits(step.path, step.form, step.shows)
		var granted []string
		for _, name := range []string{"q", "r", "dead"} {
			if strings.Contains(g.shows("settings?name="+name, ""), ":000000000000:news") {
				granted = append(granted, name)
			}
		}
		if got := strings.Join(granted, " "); got != step.granted {
			t.Errorf("after %s with %s, the topic may send to %q, want %q", step.path, step.form, got, step.granted)
		}
	}
	for _, action := range []string{"CreateTopic", "Subscribe", "SetSubscriptionAttributes", "Publish", "Unsubscribe", "DeleteTopic"} {
		p.waitLog(t, "action="+action+" topic=news")
	}
	p.waitLog(t, "action=SetQueueAttributes queue=dead")
}

// topicChanges has every form that changes the topic "news" or its subscription of the queue "jobs".
var topicChanges = []struct{ path, form string }{
	{"create-topic", "name=news"},
	{"subscribe?name=news", "grant&queue=dead"},
	{"subscription?name=news&queue=jobs", "grant&RawMessageDelivery=true"},
	{"subscription?name=news&queue=jobs", "unsubscribe&typed=news"},
	{"publish?name=news", "body=m"},
	{"delete-topic?name=news", "typed=news"},
}

func TestReadOnlyConsoleAllowsOnlyTheDryRun(t *testing.T) {
	g := startWithTopics(t, "--console", "read-only").testModeConsole(t)
	for _, c := range topicChanges {
		g.sees(c.path, formOf(t, c.form), http.StatusForbidden, "read-only")
	}
	g.misses("subscription?name=news&queue=jobs", "<button")
	g.submits("publish?name=news", "dry-run&body=m", "<b>1 filtered</b>")
}

func TestTopicFormsRejectCrossSiteRequests(t *testing.T) {
	g := startWithTopics(t).testModeConsole(t)
	for _, c := range topicChanges {
		req, err := http.NewRequest(http.MethodPost, g.console+c.path, strings.NewReader(c.form))
		must(t, err)
		req.Header.Set("Sec-Fetch-Site", "cross-site")
		resp, err := g.Do(req)
		must(t, err)
		wantParts(t, body(t, resp), "cross-origin")
		path, query, _ := strings.Cut(c.path, "?")
		g.shows(path+"?"+query+"&"+c.form, "") // a link changes nothing either
	}
	wantParts(t, g.shows("topic?name=news", "<dt>Published</dt><dd>0</dd>"), `id="s-jobs"`)
}

func TestPoliciesLimitTheTopicPages(t *testing.T) {
	p, _ := startTeam(t)
	c := p.topics("admin")
	topic := createTopic(t, c, "news")
	createQueue(t, p.member("admin"), "jobs")
	createQueue(t, p.member("admin"), "dead")
	subscribe(t, c, topic, "jobs", map[string]string{"FilterPolicy": `{"secret":["x"]}`})
	subscribe(t, c, topic, "q", nil)
	publish(t, c, topic, "dropped")
	allow := func(more string) {
		_, err := c.SetTopicAttributes(t.Context(), &sns.SetTopicAttributesInput{
			TopicArn: topic, AttributeName: new("Policy"), AttributeValue: new(`{"Statement":{"Effect":"Allow","Principal":"*",` +
				`"Action":["sns:GetTopicAttributes","sns:ListSubscriptionsByTopic"` + more + `]}}`),
		})
		must(t, err)
	}
	g := p.logIn(t, "readonly")
	for _, path := range []string{"", "topics", "queue?name=q", "subscription?name=news&queue=q"} {
		g.misses(path, "news")
	}
	g.sees("publish?name=news", formOf(t, "body=m"), http.StatusNotFound, "permission")

	allow("")
	for _, c := range topicChanges {
		g.sees(c.path, formOf(t, c.form), http.StatusForbidden, "not authorized")
	}
	g.shows("", "Queue q has no policy that allows the topic")
	g.misses("topic?name=news", "secret")
	g.misses("subscription?name=news&queue=jobs", "secret")
	g.sees("publish?name=news", formOf(t, "dry-run&body=m"), http.StatusForbidden, "not authorized")

	allow(`,"sns:Subscribe"`)
	g.sees("subscribe?name=news", formOf(t, "grant&queue=dead"), http.StatusForbidden, "a queue policy cannot be updated")
	g.submits("subscribe?name=news", "queue=dead", "Queue dead has no policy that allows the topic")

	const hidden = `{"Statement":{"Effect":"Deny","Principal":"*","Action":"sqs:GetQueueAttributes"}}`
	p.logIn(t, "admin").submits("settings?name=dead", "Policy="+hidden, "saved")
	g.shows("subscription?name=news&queue=dead", "was not checked")
	g.misses("topic?name=news", "Queue dead has")
}

func TestConsoleAndCLIWarnOfInvalidTopicPolicy(t *testing.T) {
	p, g := startFurnishedTopics(t)
	p.runClient(t, exitOK, "topic", "set", "news", `Policy={"Statement":{"Effect":"Allow","Principal":"*","Action":"sns:Pubilsh"}}`)
	g.shows("topic?name=news", "does not work as written")
	wantParts(t, p.runClient(t, exitOK, "topic", "show", "news"), "does not work as written")
}

func TestConsoleRejectsASubscribedQueueAsItsOwnDeadLetterQueue(t *testing.T) {
	_, g := startFurnishedTopics(t)
	g.sees("subscription?name=news&queue=mail", formOf(t, "dead-letters=mail"), http.StatusBadRequest, "must differ")
}
