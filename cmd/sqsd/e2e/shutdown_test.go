package e2e

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestShutdownEndsLongPollsWithEmptyResponse(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	c := p.client()
	url := createQueue(t, c, "q")
	type outcome struct {
		messages int
		err      error
	}
	ended, began := make(chan outcome, 1), time.Now()
	go func() {
		out, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url, WaitTimeSeconds: 20})
		if err != nil {
			ended <- outcome{err: err}
			return
		}
		ended <- outcome{messages: len(out.Messages)}
	}()
	p.waitHealth(t, "/metrics", func(_ int, body string) bool { return strings.Contains(body, "sqsd_polls_waiting 1") })
	p.stop(t)
	if took := time.Since(began); took >= 20*time.Second { // the poll's wait time
		t.Errorf("the shutdown took %v", took)
	}
	if o := <-ended; o.err != nil || o.messages != 0 {
		t.Errorf("the poll ended with %+v, want an empty answer", o)
	}
}

func TestShutdownDuringBackupsIsClean(t *testing.T) {
	skipIfShort(t)
	p := start(t, "--data-dir", shortDir(t), "--shards", "1", "--log-level", "warn")
	c := p.client()
	for i := range 300 { // an aborted backup still visits the remaining queues
		send(t, c, createQueue(t, c, "q"+strconv.Itoa(i)), strings.Repeat("x", 8000))
	}
	var stalled []io.Reader
	for range 8 {
		resp, err := p.atSocket().http.Get("http://localhost/archive")
		must(t, err)
		defer resp.Body.Close()
		stalled = append(stalled, resp.Body)
	}
	if p.stop(t); p.hasLogged("level=ERROR") || p.hasLogged("panic") {
		t.Errorf("the log has errors: %s", p.stderr)
	}
	for _, backup := range stalled {
		if _, err := io.Copy(io.Discard, backup); err == nil {
			t.Error("an interrupted backup ended without an error")
		}
	}
}

func TestHealthReportsLivenessReadinessAndLeadership(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "3")
	p.waitReady(t)
	if status, body := p.get(t, "/health/live"); status != http.StatusOK {
		t.Errorf("/health/live answers %d %s", status, body)
	}
	p.waitHealth(t, "/health/leader", func(_ int, body string) bool {
		return body == `{"shards":3,"led":3,"withoutLeader":0,"leads":[0,1,2]}`
	})
	resp, err := http.Head(p.endpoint + "/health/ready")
	must(t, err)
	if resp.StatusCode != http.StatusOK {
		t.Errorf("HEAD of /health/ready answers %d", resp.StatusCode)
	}
	if status, _ := p.get(t, "/health/other"); status != http.StatusNotFound {
		t.Errorf("/health/other answers %d", status)
	}
}

func TestNodeWithoutQuorumIsLiveButNotReady(t *testing.T) {
	addresses := freeAddresses(t, 3)
	peers := "1=" + addresses[0] + ",2=" + addresses[1] + ",3=" + addresses[2]
	p := start(t, "--data-dir", t.TempDir(), "--id", "2", "--peers", peers)
	if status, body := p.get(t, "/health/live"); status != http.StatusOK {
		t.Errorf("/health/live answers %d %s", status, body)
	}
	if status, _ := p.get(t, "/health/ready"); status != http.StatusServiceUnavailable {
		t.Errorf("/health/ready answers %d", status)
	}
}

func TestJoiningNodeIsLiveAndHoldsRequests(t *testing.T) {
	skipIfShort(t)
	at := freeAddresses(t, 4)
	sqsPort, adminPort, own, founder := at[0], at[1], at[2], at[3]
	joining := launch(t, "--data-dir", t.TempDir(), "--listen", sqsPort, "--admin-listen", adminPort, "--peer-address", own, "--join", founder)
	joining.waitLog(t, "cannot join the cluster yet")
	joining.endpoint = "http://" + sqsPort
	joining.wantLiveButStarting(t)
	(&process{endpoint: "http://" + adminPort}).wantLiveButStarting(t)

	// The request is complete before the cluster exists.
	conn, err := net.Dial("tcp", sqsPort)
	must(t, err)
	defer conn.Close()
	req, err := http.NewRequest(http.MethodPost, joining.endpoint, strings.NewReader("Action=CreateQueue&QueueName=early"))
	must(t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	must(t, errors.Join(req.Write(conn), conn.SetDeadline(time.Now().Add(waitLimit))))
	joining.wantLiveButStarting(t)

	start(t, "--data-dir", t.TempDir(), "--shards", "1", "--id", "1", "--peers", "1="+founder)
	resp, err := http.ReadResponse(bufio.NewReader(conn), req)
	must(t, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("the request that waited got %s", resp.Status)
	}
}

// wantLiveButStarting checks the health of a node that is not open.
func (p *process) wantLiveButStarting(t *testing.T) {
	t.Helper()
	if status, body := p.get(t, "/health/live"); status != http.StatusOK {
		t.Errorf("/health/live responds %d %s", status, body)
	}
	for _, path := range []string{"/health/ready", "/health/leader"} {
		if status, body := p.get(t, path); status != http.StatusServiceUnavailable || !strings.Contains(body, "this node is starting") {
			t.Errorf("%s responds %d %s", path, status, body)
		}
	}
}
