//go:build unix && interop

package e2e

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

const (
	measuredCalls = 15
	measuredBody  = 1024
)

// traffic is a number of bytes between all sites, and the part of it to and from the last one.
type traffic struct{ all, toFar, fromFar int64 }

func (s *sites) traffic() traffic {
	far := s.uplinks[len(s.uplinks)-1]
	sum := traffic{toFar: far.in.Load(), fromFar: far.out.Load()}
	for _, u := range s.uplinks {
		sum.all += u.in.Load()
	}
	return sum
}

// measure logs the median latency of a call, and returns its mean traffic. Calls run one at a time, so that no two share a log entry. The
// first one is a warm-up, whose last frames make up for those that are still in transit at the end.
func (s *sites) measure(t *testing.T, name string, call func()) traffic {
	t.Helper()
	call()

	before := s.traffic()
	var latencies []time.Duration
	for range measuredCalls {
		began := time.Now()
		call()
		latencies = append(latencies, time.Since(began))
	}
	after := s.traffic()

	slices.Sort(latencies)
	mean := traffic{
		all:     (after.all - before.all) / measuredCalls,
		toFar:   (after.toFar - before.toFar) / measuredCalls,
		fromFar: (after.fromFar - before.fromFar) / measuredCalls,
	}
	t.Logf("%-26s %8v  bytes %+v", name, latencies[measuredCalls/2].Round(100*time.Microsecond), mean)
	return mean
}

func randomBody() (body string) {
	for len(body) < measuredBody {
		body += rand.Text()
	}
	return body[:measuredBody]
}

// measureCalls measures each kind of call at a node of a cluster with two shards, and returns the traffic of a send and a receive.
func (s *sites) measureCalls(t *testing.T, c *child, prefix string) (sent, received traffic) {
	client, topics := c.client(), c.topics("any")
	queue := nameInShard(prefix+"%d", queueKey, 0, 2)
	url := createQueue(t, client, queue)

	sent = s.measure(t, "send", func() { send(t, client, url, randomBody()) })
	var handles []*string
	received = s.measure(t, "receive", func() { handles = append(handles, receive(t, client, url, 1)[0].ReceiptHandle) })
	s.measure(t, "delete", func() {
		_, err := client.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: handles[0]})
		must(t, err)
		handles = handles[1:]
	})
	s.measure(t, "empty receive", func() {
		_, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url})
		must(t, err)
	})
	s.measure(t, "read", func() { visible(t, client, queue) })
	s.measure(t, "other write", func() {
		_, err := client.TagQueue(t.Context(), &sqs.TagQueueInput{QueueUrl: url, Tags: map[string]string{"k": "v"}})
		must(t, err)
	})
	s.measure(t, "error", func() {
		if _, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new(*url + "x"), MessageBody: new("m")}); err == nil {
			t.Fatal("a missing queue accepts a send")
		}
	})

	for shard, name := range []string{"publish, same shard", "publish, another shard"} {
		topic := createTopic(t, topics, nameInShard(prefix+"%d", topicKey, shard, 2))
		subscribe(t, topics, topic, queue, rawDelivery)
		s.measure(t, name, func() { publish(t, topics, topic, randomBody()) })
	}
	return sent, received
}

// The figures of "Round trips" in docs/reference/performance.md are in this test's log.
func TestSitesCopyABodyAsDocumented(t *testing.T) {
	s := newSites(t, nearTrip, nearTrip, farTrip)
	nodes := s.bootstrap(t, os.Args[0], 3, 2, "--leader-zone", "a")
	nodes[0].waitDoctor(t, "", "node 3 in zone c")
	waitLeaders(t, nodes, 2, 0, 0)

	seconds := time.Tick(time.Second)
	s.measure(t, "an idle second", func() { <-seconds })

	for i, c := range nodes {
		t.Run("at site "+s.Zones[i], func(t *testing.T) {
			sent, received := s.measureCalls(t, c, fmt.Sprint("q", i, "-"))
			got := []int64{sent.toFar / measuredBody, sent.fromFar / measuredBody, received.toFar / measuredBody}
			want := []int64{1, 0, 0}
			if s.uplinks[i].trip == farTrip {
				want = []int64{1, 1, 1}
			}
			if !slices.Equal(got, want) {
				t.Errorf("a send copies its body to and from the far site, and a receive to it, %d times; want %d", got, want)
			}
		})
	}
}
