//go:build browser

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// pictures is the directory for the tour's screenshots. Git ignores it.
const pictures = "../../../out/console"

// axe is the accessibility checker.
const axe = "axe-core@4.14.1"

// looks are the display configurations in which pages are checked.
var looks = []struct {
	name, scheme string
	width        int
}{
	{"light", "light", 1280}, {"dark", "dark", 1280}, {"phone", "light", 390},
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// inspect checks a page in every display configuration: it must fit the screen, and axe must find no serious violation.
func (b *tab) inspect(t *testing.T, console, path, axe string) {
	t.Helper()
	b.inspectAs(t, cmp.Or(path, "queues"), axe, func() { b.open(t, console+"/console/"+path) })
}

// inspectAs is like inspect for the page that show leads to.
func (b *tab) inspectAs(t *testing.T, title, axe string, show func()) {
	t.Helper()
	for _, l := range looks {
		b.do(t, "Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": l.scheme}}}, nil)
		b.do(t, "Emulation.setDeviceMetricsOverride",
			object{"width": l.width, "height": 800, "deviceScaleFactor": 1, "mobile": l.width < 700}, nil)
		show()
		b.run(t, `document.querySelector("details")?.setAttribute("open", "")`, nil)
		name := strings.Trim(notInNames.ReplaceAllString(title, "-"), "-") + "-" + l.name
		must(t, os.WriteFile(filepath.Join(pictures, name+".png"), b.picture(t), 0o644))
		var found []string
		b.run(t, axe+`;axe.run().then(r => r.violations.filter(v => v.impact !== "minor").map(v =>
			v.impact + ": " + v.help + ": " + v.nodes.slice(0, 3).map(n => n.html).join(" ")))`, &found)
		for _, f := range found {
			t.Errorf("%s: %s", name, f)
		}
		var width int // the window's width is unusable, because on a phone it grows with the page
		if b.run(t, "document.documentElement.scrollWidth", &width); width > l.width {
			t.Errorf("%s: the page is %d wide", name, width)
		}
	}
}

// becomes returns a script that waits until a condition holds on the page.
func becomes(condition string) string {
	return `new Promise((done, fail) => {
		setTimeout(() => fail(new Error("the page still shows: " + document.body.innerText)), 120000);
		const look = () => (` + condition + `) && done();
		new MutationObserver(look).observe(document.body, { attributes: true, characterData: true, childList: true, subtree: true });
		look();
	})`
}

// A page tracks the queue's state without disturbing the user's interaction.
func TestConsolePageRefreshesInABrowser(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	populate(t, p)
	b := openTab(t)
	b.open(t, p.admin(t).endpoint+"/console/queue?name=jobs")
	b.run(t, `document.querySelector("details").open = true;
		document.querySelector("input[type=search]").focus();
		document.activeElement.value = "typed";
		getSelection().selectAllChildren(document.querySelector("details pre"))`, nil)
	p.wantQueueOutput(t, nil, "send", "jobs", "news")
	b.run(t, becomes(`document.querySelector("#m-4")`), nil)
	var kept bool
	b.run(t, `document.querySelector("details").open && document.activeElement.value === "typed" &&
		getSelection().toString().includes("مرحبا")`, &kept)
	if !kept {
		t.Error("the page has changed what its reader had opened, typed or selected")
	}
	c, queue := p.client(), "jobs"
	got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &queue})
	must(t, err)
	_, err = c.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: &queue, ReceiptHandle: got.Messages[0].ReceiptHandle})
	must(t, err)
	b.run(t, becomes(`document.querySelector("#m-1.gone details[open]")`), nil)
}

func TestLongQueueListRendersQuicklyInABrowser(t *testing.T) {
	const queues, workers = 10_000, 16
	p := start(t, "--data-dir", t.TempDir())
	c := p.client()
	var making sync.WaitGroup
	for worker := range workers {
		making.Go(func() {
			for i := worker; i < queues; i += workers {
				if _, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: aws.String(fmt.Sprint("queue-", i))}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	making.Wait()
	b, console := openTab(t), p.admin(t).endpoint+"/console/"
	var times []float64 // ms
	for range 9 {
		var first float64
		b.open(t, console)
		b.run(t, `new Promise(done => new PerformanceObserver(l => done(l.getEntries()[0].startTime))
			.observe({ type: "paint", buffered: true }))`, &first)
		times = append(times, first)
	}
	slices.Sort(times)
	t.Logf("first paint after %.0f ms", times)
	if times[0] >= 200 { // the others may have waited for a core
		t.Errorf("the first paint comes after %.0f ms at best, want less than 200", times[0])
	}
}

// The tour visits the console of one cluster node. During its middle third another node is down, and clients are active.
func TestConsolePagesAreReadableInEveryBrowserDuringANodeOutage(t *testing.T) {
	m := newMembership(t, 3)
	nodes := m.start(t, 8)
	p := &nodes[0].process
	populate(t, p)
	must(t, os.MkdirAll(pictures, 0o755))
	script, b, g, console := installScript(t, axe, "axe-core/axe.min.js"), openTab(t), p.consoleClient(t), p.admin(t).endpoint
	const away = `document.querySelector("#cluster tbody tr:nth-child(3).away")`
	var l *load
	for i, s := range tour {
		switch i {
		case len(tour) / 3:
			l = startLoad(t, nodes[:2])
			b.open(t, console+"/console/cluster")
			nodes[2].end(t, os.Kill)
			b.run(t, becomes(away), nil)
			b.inspect(t, console, "cluster?node=away", script)
			nodes[0].waitReady(t)
		case 2 * len(tour) / 3:
			b.open(t, console+"/console/cluster")
			startChild(t, m.BootstrapArgs(3, 3)...)
			b.run(t, becomes("!"+away), nil)
			l.finish(t)
		}
		g.visits(s)
		b.inspect(t, console, s.path, script)
	}
	signed, _ := startSigned(t)
	b.inspect(t, signed.admin(t).endpoint, "login", script)
}

func TestQuorumLossIsReadableInEveryBrowser(t *testing.T) {
	nodes := newMembership(t, 3).start(t, 2)
	populate(t, &nodes[0].process)
	nodes[1].end(t, os.Kill)
	nodes[2].end(t, os.Kill)
	must(t, os.MkdirAll(pictures, 0o755))
	script, b, g := installScript(t, axe, "axe-core/axe.min.js"), openTab(t), nodes[0].consoleClient(t)
	nodes[0].recoveryPlan(t)
	for _, s := range []tourPage{{"?quorum=lost", "Review the recovery plan"}, {"recovery", "sqsd recover --lost 2,3 --yes"}} {
		g.visits(s)
		b.inspect(t, nodes[0].admin(t).endpoint, s.path, script)
	}
}

func TestTopicPagesAreReadableInEveryBrowser(t *testing.T) {
	p, g := startFurnishedTopics(t)
	must(t, os.MkdirAll(pictures, 0o755))
	script, b := installScript(t, axe, "axe-core/axe.min.js"), openTab(t)
	for _, s := range topicTour {
		g.visits(s)
		b.inspectAs(t, s.path, script, func() { b.open(t, g.console+s.path) })
	}
	b.inspectAs(t, "dry run", script, func() {
		b.open(t, g.console+"publish?name=news")
		b.click(t, "Dry run", object{"body": longStory, "attribute": "kind", "attribute-value": "sport"}, "1 dead-lettered")
	})
	b.inspectAs(t, "confirmation", script, func() {
		b.open(t, g.console+"subscription?name=news&queue=missing")
		b.click(t, "Unsubscribe", nil, "To confirm, type the topic name")
	})
	b.open(t, g.console+"topic?name=news")
	p.runClient(t, exitOK, "topic", "publish", "news", "more")
	b.run(t, becomes(`document.querySelector("#s-missing .dropped").textContent === "2"`), nil)
}

func TestTopicIsManagedInABrowserWithoutJavaScript(t *testing.T) {
	p := start(t, "--test")
	createQueue(t, p.client(), "mail")
	b := openTab(t)
	b.do(t, "Emulation.setScriptExecutionDisabled", object{"value": true}, nil)
	b.navigate(t, func() { b.do(t, "Page.navigate", object{"url": p.testModeConsole(t).console + "topics"}, nil) })
	b.click(t, "Create topic", nil, "Name")
	b.click(t, "Create topic", object{"name": "orders"}, "The topic was created.")
	b.click(t, "Subscribe a queue", nil, "Filter policy")
	b.click(t, "Subscribe queue", object{"queue": "mail", "FilterPolicy": `{"total": [7]}`}, "The queue was subscribed.")
	b.click(t, "Save subscription", object{"RawMessageDelivery": "true"}, "The changes were saved.")
	b.click(t, "Publish", nil, "Subject")
	b.click(t, "More attributes", object{"attribute": "total", "attribute-value": "7"}, "Subject")
	b.click(t, "Dry run", object{"body": "paid"}, "1 filtered")
	b.click(t, "Dry run", object{"attribute-kind": "Number"}, "1 delivered")
	b.click(t, "Publish message", nil, "The message was published.")
	b.click(t, "mail", nil, "paid")
	b.click(t, "orders", nil, "raw")
	b.click(t, "Edit", nil, "Subscription of queue mail")
	b.click(t, "Unsubscribe", nil, "To confirm, type the topic name")
	b.click(t, "Unsubscribe", object{"typed": "orders"}, "The queue was unsubscribed.")
	b.click(t, "Delete", nil, "The topic has no subscriptions.")
	b.click(t, "Delete topic", object{"typed": "orders"}, "There are no topics yet.")
}
