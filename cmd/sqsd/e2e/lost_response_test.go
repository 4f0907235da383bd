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

// lossy is a client to whom the answer to the first attempt of each send is lost. Then lost is called, and says where the next attempt
// goes.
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

// startRecognising starts a cluster and waits until it recognises repeated sends: it begins with format 1, as version 0.1.0 has it.
// It returns the leader and another node.
func startRecognising(t *testing.T, more ...string) (leader, other *child) {
	t.Helper()
	nodes := newMembership(t, 3).start(t, 1, more...)
	leader, other = nodes[0], nodes[1]
	leader.waitHealth(t, "/health/leader", func(_ int, body string) bool { return strings.Contains(body, `"led":1`) }) // the preferred one
	tries := 0
	eventually(t, func() bool {
		tries++
		url := createQueue(t, leader.client(), fmt.Sprint("try", tries))
		send(t, leader.lossy(func() *process { return &leader.process }), url, "hello")
		return leader.stored(t, url) == "1"
	})
	return leader, other
}

func TestASendWhoseAnswerIsLostWithItsLeaderIsStoredOnce(t *testing.T) {
	skipIfShort(t)
	keys := filepath.Join(t.TempDir(), "keys")
	must(t, os.WriteFile(keys, []byte(newSealKey()), 0o600)) // the message is encrypted anew for each attempt
	leader, other := startRecognising(t, "--encryption-keys", keys)
	url := createQueue(t, leader.client(), "q")
	send(t, leader.lossy(func() *process {
		leader.end(t, syscall.SIGKILL)
		return &other.process
	}), url, "hello")
	if got := other.stored(t, url); got != "1" {
		t.Errorf("there are %s messages of one send", got)
	}
}

// An SDK repeats only some 35 calls that fail together.
func TestSendsThroughAnotherNodeOutliveTheLeader(t *testing.T) {
	skipIfShort(t)
	const senders, after = 100, 2000
	leader, other := startRecognising(t)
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
