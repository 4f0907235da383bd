package e2e

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/jepsen/harness"
)

func TestAcknowledgedWritesSurviveAKill(t *testing.T) {
	dir := t.TempDir()
	c := startChild(t, "--data-dir", dir)
	url := createQueue(t, c.client(), "q")
	for _, body := range []string{"a", "b", "c"} {
		send(t, c.client(), url, body)
	}
	got := receive(t, c.client(), url, 1)
	_, err := c.client().DeleteMessage(t.Context(),
		&sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: got[0].ReceiptHandle})
	must(t, err)
	c.end(t, syscall.SIGKILL)

	c = startChild(t, "--data-dir", dir)
	wantCounters(t, c.client(), url, 2, 0)
	if got := bodies(receive(t, c.client(), url, 10)); got != "b c" {
		t.Errorf("after the kill received %q, want %q", got, "b c")
	}
}

func TestSIGTERMShutsDownGracefully(t *testing.T) {
	c := startChild(t, "--data-dir", t.TempDir())
	c.waitReady(t)
	c.wantStop(t)
}

// A signal that reaches both a wrapper and the server arrives twice, and must count once.
func TestSecondSignalExitsOnlyAfterHalfASecond(t *testing.T) {
	c := startChild(t, "--data-dir", t.TempDir())
	c.waitReady(t)
	// A request whose body never comes keeps the graceful shutdown waiting for ten seconds.
	conn, err := net.Dial("tcp", strings.TrimPrefix(c.endpoint, "http://"))
	must(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, "POST / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 10\r\n"+
		"Content-Type: application/x-amz-json-1.0\r\nX-Amz-Target: AmazonSQS.ListQueues\r\n\r\n")
	must(t, err)
	_, err = io.ReadFull(conn, make([]byte, len("HTTP/1.1 100")))
	must(t, err) // the server reads the body now
	began := time.Now()
	eventually(t, func() bool { return c.Signal(syscall.SIGTERM) != nil })
	state, took := c.end(t), time.Since(began)
	if !state.Sys().(syscall.WaitStatus).Signaled() || took < 500*time.Millisecond || harness.TooSlow(took, 5*time.Second) {
		t.Errorf("under repeated signals the process ended with %v in %v", state, took)
	}
}

func TestServerInTestModeExitsWhenItsParentIsKilled(t *testing.T) {
	output, w, err := os.Pipe()
	must(t, err)
	defer output.Close()
	parent := exec.Command("sh", "-c", `"$0" --test --listen 127.0.0.1:0 --exit-with-parent & wait`, os.Args[0])
	parent.Env, parent.Stdout = append(os.Environ(), asServer+"="+thisVersion), w
	must(t, parent.Start())
	must(t, w.Close())
	must(t, output.SetReadDeadline(time.Now().Add(waitLimit)))
	_, err = output.Read(make([]byte, 1)) // the banner
	must(t, errors.Join(err, parent.Process.Kill()))
	_ = parent.Wait()
	if _, err := io.ReadAll(output); err != nil { // the pipe ends when the server does
		t.Fatalf("the server outlives its parent: %v", err)
	}
}
