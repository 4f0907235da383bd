//go:build interop

package e2e

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/interop/install"
)

// worker is a client program from package interop that sends and receives with an SDK's default settings.
type worker struct {
	name   string
	seen   history
	input  io.Closer
	silent chan struct{} // closed when it has stopped sending
}

// startWorkers starts a worker with its own queue for each SDK. Each runs concurrent long polls, and senders of two messages per second.
func startWorkers(t *testing.T, p *process, polls, senders int) (all []*worker) {
	t.Helper()
	for _, w := range []struct {
		name     string
		packages install.Packages
		command  []string
	}{
		{"python", install.Python("python"), []string{"bin/python", "worker.py"}},
		{"javascript", install.Node("javascript"), []string{"node", "worker.mjs"}},
	} {
		dir, err := w.packages.Ready(w.name)
		if errors.Is(err, install.ErrUnavailable) {
			t.Logf("without %s: %v", w.name, err)
			continue
		}
		must(t, err)
		must(t, install.Copy(dir, filepath.Join(w.name, w.command[1])))
		queue, err := p.client().CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &w.name, Attributes: map[string]string{
			"VisibilityTimeout": "10", // redelivers the messages of a lost response soon
		}})
		must(t, err)
		cmd := install.Command(t.Context(), dir, w.command)
		cmd.Env = append(os.Environ(), "SQS_QUEUE="+*queue.QueueUrl, fmt.Sprint("SQS_WORKERS=", polls), fmt.Sprint("SQS_SENDERS=", senders),
			"AWS_ENDPOINT_URL_SQS="+p.endpoint, "AWS_REGION=us-east-1", "AWS_DEFAULT_REGION=us-east-1",
			"AWS_ACCESS_KEY_ID=any", "AWS_SECRET_ACCESS_KEY=any", "AWS_CONFIG_FILE="+os.DevNull, "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull)
		cmd.Stderr = os.Stderr
		input, err := cmd.StdinPipe()
		must(t, err)
		output, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
		one := &worker{name: w.name, seen: newHistory(), input: input, silent: make(chan struct{})}
		one.seen.once = true
		go one.read(output)
		all = append(all, one)
	}
	if all == nil {
		t.Skip("no SDK can be had here")
	}
	return all
}

// read records the events that the worker prints.
func (w *worker) read(output io.Reader) {
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	at := func(s float64) time.Time { return time.UnixMicro(int64(math.Round(s * 1e6))) }
	for lines := bufio.NewScanner(output); lines.Scan(); {
		var s struct {
			Sent, Failed      string
			Again, Stopped    bool
			Took, Asked, At   float64
			Received, Deleted []string
		}
		if err := json.Unmarshal(lines.Bytes(), &s); err != nil {
			w.seen.recordFailure(err)
		}
		switch {
		case s.Failed != "":
			w.seen.recordFailure(errors.New(w.name + ": " + s.Failed))
		case s.Sent != "":
			w.seen.recordSent(s.Sent, seconds(s.Took), s.Again)
		case s.Received != nil:
			w.seen.recordReceived(s.Received, at(s.Asked))
		case s.Deleted != nil && s.Took < 5: // a later delete may have no effect, because the message may have been redelivered
			w.seen.recordDeleted(s.Deleted, at(s.At))
		case s.Stopped:
			close(w.silent)
		}
	}
}

// finish stops sending, and waits until every acknowledged message has been received.
func (w *worker) finish(t *testing.T) {
	t.Helper()
	must(t, w.input.Close())
	<-w.silent
	eventually(t, func() bool {
		w.seen.mu.Lock()
		defer w.seen.mu.Unlock()
		return len(w.seen.missing) == 0
	})
	w.seen.verifyDeliveries(t)
	w.seen.wantNoFailure(t, "at the end")
}

func TestSDKsBehindHAProxySurviveNodeOutages(t *testing.T) {
	o := newOutages(t)
	workers := startWorkers(t, &o.proxy.process, 240, 40)
	var seen []*history
	for _, w := range workers {
		seen = append(seen, &w.seen)
	}
	o.run(t, seen...)
	for _, w := range workers {
		w.finish(t)
	}
}

// An SDK's retry quota covers about 35 concurrent failures.
func TestSDKsSurviveASingleNodeCrash(t *testing.T) {
	m := startManager(t)
	t.Setenv("FDSTORE", "1")
	args := []string{"--data-dir", t.TempDir(), "--listen", freeAddresses(t, 1)[0]}
	c := startChild(t, args...)
	port := m.keep(t)
	workers := startWorkers(t, &c.process, 25, 5)
	for range 3 {
		for _, w := range workers {
			for range 20 {
				w.seen.wantProgress(t)
			}
		}
		c.end(t, syscall.SIGKILL)
		time.Sleep(100 * time.Millisecond) // as RestartSec in docs/deploy/sqsd.service
		c = port.start(t, args...)
	}
	for _, w := range workers {
		w.finish(t)
	}
}
