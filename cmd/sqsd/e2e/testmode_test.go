package e2e

import (
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/cli"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// ask calls a control route of a server in test mode.
func (p *process) ask(t *testing.T, method, path string) (status int, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, p.endpoint+"/_sqsd/"+path, nil)
	must(t, err)
	resp, err := p.http.Do(req)
	must(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	must(t, err)
	return resp.StatusCode, string(b)
}

func TestClockCanBeAdvancedInTestMode(t *testing.T) {
	p := start(t, "--test")
	url := createQueue(t, p.client(), "q")
	send(t, p.client(), url, "a")
	receive(t, p.client(), url, 1)
	if status, body := p.ask(t, "POST", "advance?seconds=31"); status != http.StatusNoContent {
		t.Fatalf("advance responds %d %s", status, body)
	}
	if got := bodies(receive(t, p.client(), url, 1)); got != "a" {
		t.Errorf("after 31 s received %q, want %q", got, "a")
	}
	for _, wrong := range []string{"", "?seconds=", "?seconds=-1", "?seconds=NaN", "?seconds=1e300", "?seconds=31s"} {
		if status, body := p.ask(t, "POST", "advance"+wrong); status != http.StatusBadRequest {
			t.Errorf("advance%s responds %d %s", wrong, status, body)
		}
	}
}

func TestMessagesCanBeListedAndRemovedInTestMode(t *testing.T) {
	p := start(t, "--test")
	url := createQueue(t, p.client(), "q")
	send(t, p.client(), url, "a")
	receive(t, p.client(), url, 1)
	_, err := p.client().SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: aws.String("b"), DelaySeconds: 9})
	must(t, err)
	for _, queue := range []string{"q", *url} {
		_, body := p.ask(t, "GET", "messages?queue="+queue)
		if !strings.Contains(body, `"Body":"a","State":"in flight"`) || !strings.Contains(body, `"Body":"b","State":"delayed"`) {
			t.Errorf("the messages of %s are %s", queue, body)
		}
	}
	for range 2 { // AWS would reject the second one
		if status, body := p.ask(t, "POST", "purge"); status != http.StatusNoContent {
			t.Errorf("purge answers %d %s", status, body)
		}
	}
	if _, body := p.ask(t, "GET", "messages?queue=q"); body != "[]" {
		t.Errorf("after a purge the messages are %s", body)
	}
}

func TestFaultsCanBeInjectedInTestMode(t *testing.T) {
	p := start(t, "--test", "--chaos", "7,twice=1")
	url := createQueue(t, p.client(), "q")
	send(t, p.client(), url, "a")
	for range 2 {
		if got := bodies(receive(t, p.client(), url, 1)); got != "a" {
			t.Errorf("received %q, want %q twice", got, "a")
		}
	}
	p.waitLog(t, "kind=twice queue=q action=ReceiveMessage call=1 seed=7")
	for call, want := range map[string]int{"chaos?seed=1,lost=0.5": 204, "chaos": 204, "chaos?seed=x": 400, "chaos?seed=1,lots=1": 400} {
		if status, body := p.ask(t, "POST", call); status != want {
			t.Errorf("%s answers %d %s, want %d", call, status, body, want)
		}
	}
}

func TestURLFileIsWrittenInTestMode(t *testing.T) {
	file := filepath.Join(t.TempDir(), "url")
	p := start(t, "--test", "--url-file", file)
	if written, err := os.ReadFile(file); err != nil || string(written) != p.endpoint {
		t.Errorf("the file says %q, %v; want %q", written, err, p.endpoint)
	}
}

func TestControlRoutesExistOnlyInTestMode(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	p.waitReady(t)
	url := createQueue(t, p.client(), "q")
	send(t, p.client(), url, "a")
	for call, method := range map[string]string{
		"advance?seconds=1000000": "POST", "purge": "POST", "chaos?seed=1": "POST", "messages?queue=q": "GET",
		"reset": "POST", "fail?action=ReceiveMessage": "POST", "lose?action=ReceiveMessage": "POST", "store-twice": "POST",
		"deliver-twice?message=x": "POST", "expire?message=x": "POST", "timelines": "GET", "report": "GET", "console/": "GET",
		"queues/q/messages": "GET",
	} {
		if status, body := p.ask(t, method, call); status < 400 {
			t.Errorf("%s answers %d %s", call, status, body)
		}
	}
	if got := bodies(receive(t, p.client(), url, 1)); got != "a" {
		t.Errorf("received %q, want %q", got, "a")
	}
}

func TestSettingsIncompatibleWithTestModeAreRejected(t *testing.T) {
	for _, args := range []string{
		"--test --access enforce", "--test --encryption-keys x", "--test --peers 1=127.0.0.1:1 --id 1", "--url-file x", "--chaos 7",
		"--exit-with-parent",
	} {
		if code, stderr := try(t, strings.Fields(args)...); code != exitUsage || !strings.Contains(stderr, "--test") {
			t.Errorf("sqsd %s ends with %d: %s", args, code, stderr)
		}
	}
}

func TestResetRestoresTheQueuesOfTheQueueFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "elasticmq.conf")
	must(t, os.WriteFile(file, []byte("queues { declared { } }"), 0o600))
	p := start(t, "--test", "--queues", file)
	send(t, p.client(), aws.String("declared"), "a")
	createQueue(t, p.client(), "created")
	if status, body := p.ask(t, "POST", "reset"); status != http.StatusNoContent {
		t.Fatalf("reset responds %d %s", status, body)
	}
	for queue, want := range map[string]string{"declared": "[]", "created": "does not exist"} {
		if _, body := p.ask(t, "GET", "messages?queue="+queue); !strings.Contains(body, want) {
			t.Errorf("the messages of %s are %s, want %q", queue, body, want)
		}
	}
}

// startWithTimeline starts a test server whose queue "q" has a message that was received an hour ago, and returns the message's ID.
func startWithTimeline(t *testing.T) (*process, string) {
	t.Helper()
	p := start(t, "--test")
	queue := createQueue(t, p.client(), "q")
	send(t, p.client(), queue, "a")
	id := *receive(t, p.client(), queue, 1)[0].MessageId
	for _, call := range []string{"expire?message=" + id, "advance?seconds=3600", "fail?action=GetQueueAttributes&count=100"} {
		if status, body := p.ask(t, "POST", call); status != http.StatusNoContent {
			t.Fatalf("%s responds %d %s", call, status, body)
		}
	}
	return p, id
}

func TestPeekShowsTheTimelineOnTheTestServersClock(t *testing.T) {
	p, _ := startWithTimeline(t)
	var out strings.Builder
	code := cli.Run(t.Context(), []string{"queue", "peek", "q", "--endpoint", p.endpoint}, &out, &out)
	want := regexp.MustCompile(`sent 1h\w* ago.*\n  timeline: sent, .*received, .*\[expired: `)
	if code != exitOK || !want.MatchString(out.String()) {
		t.Errorf("peek ends with %d:\n%s", code, &out)
	}
}

func TestConsoleInTestModeShowsTimelinesAndBypassesFaults(t *testing.T) {
	p, id := startWithTimeline(t)
	g := &consoleClient{t: t, console: p.endpoint + "/_sqsd/console/"}
	for _, s := range []tourPage{
		{"", "test mode"}, {"queue?name=q", "1 h"}, {"message?name=q&place=1", "<b>[expired: "}, {"settings?name=q", "Visibility timeout"},
		{"moves", "Move tasks"}, {"message?name=q&place=99&id=" + id, "[expired: "}, {"timelines", id},
	} {
		g.visits(s)
	}
	g.sees("send?name=q", url.Values{"body": {"b"}}, http.StatusOK, "The message was sent")
	g.sees("cluster", nil, http.StatusNotFound, "")
}
