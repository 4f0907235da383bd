package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// lossy returns a client that loses the response to the first attempt of each send. It then calls lost, which selects the node for the
// retry.
func (p *process) lossy(lost func() (next *process)) *sqs.Client {
	return p.client(func(o *sqs.Options) {
		o.HTTPClient = roundTrip(func(r *http.Request) (*http.Response, error) {
			r.URL.Host = path.Base(p.endpoint)
			resp, err := http.DefaultTransport.RoundTrip(r)
			sends := strings.HasSuffix(r.Header.Get("X-Amz-Target"), ".SendMessage")
			if err == nil && sends && strings.Contains(r.Header.Get("Amz-Sdk-Request"), "attempt=1;") {
				resp.Body.Close()
				p = lost()
				return nil, errors.New("the answer is lost")
			}
			return resp, err
		})
	})
}

// startWithLeader starts a cluster of one shard, and returns the leader and another node.
func startWithLeader(t *testing.T, more ...string) (leader, other *child) {
	t.Helper()
	nodes := newMembership(t, 3).start(t, 1, more...)
	leader, other = nodes[0], nodes[1]
	leader.waitHealth(t, "/health/leader", func(_ int, body string) bool { return strings.Contains(body, `"led":1`) }) // the preferred one
	return leader, other
}

func TestSendRetriedAfterLeaderLossIsStoredOnce(t *testing.T) {
	skipIfShort(t)
	keys := filepath.Join(t.TempDir(), "keys")
	must(t, os.WriteFile(keys, []byte(newEncryptionKey()), 0o600)) // each attempt encrypts the message again
	leader, other := startWithLeader(t, "--encryption-keys", keys)
	url := createQueue(t, leader.client(), "q")
	send(t, leader.lossy(func() *process {
		leader.end(t, syscall.SIGKILL)
		return &other.process
	}), url, "hello")
	if got := other.stored(t, url); got != "1" {
		t.Errorf("there are %s messages of one send", got)
	}
}

// An SDK's retry quota covers only about 35 concurrent failures.
func TestForwardedSendsSurviveLeaderLoss(t *testing.T) {
	skipIfShort(t)
	const senders, after = 100, 2000
	leader, other := startWithLeader(t)
	client := other.client()
	url := createQueue(t, client, "q")
	var sent atomic.Int64
	var killed atomic.Bool
	var ended sync.WaitGroup
	for range senders {
		ended.Go(func() {
			for last := false; !last; sent.Add(1) {
				last = killed.Load() // one more, with the next leader
				if _, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: new("hello")}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	eventually(t, func() bool { return sent.Load() >= after })
	leader.end(t, syscall.SIGKILL)
	killed.Store(true)
	ended.Wait()
	if got, want := other.stored(t, url), fmt.Sprint(sent.Load()); got != want {
		t.Errorf("%s messages are stored, %s were sent", got, want)
	}
}
