package e2e

import (
	"bytes"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/jepsen/harness"
)

// BenchmarkFailover kills the leader of a busy shard on loopback, and reports how long it takes until a follower has accepted a send. Each
// trial has a new cluster of three nodes:
//
//	go test ./cmd/sqsd/e2e -run '^$' -bench Failover -benchtime 7x
func BenchmarkFailover(b *testing.B) {
	var seconds []float64
	for b.Loop() {
		seconds = append(seconds, measureFailover(&workerBench{B: b}).Seconds())
	}
	slices.Sort(seconds)
	b.ReportMetric(0, "ns/op") // it would include the start of the cluster
	b.ReportMetric(seconds[0], "min-s")
	b.ReportMetric(seconds[len(seconds)/2], "median-s")
	b.ReportMetric(seconds[len(seconds)-1], "max-s")
}

func measureFailover(w *workerBench) time.Duration {
	cluster, err := harness.NewCluster(w.TempDir(), 3)
	w.check(nil, err)
	var nodes []*harness.Process
	for i := range cluster.Clients {
		nodes = append(nodes, w.spawn(cluster.BootstrapArgs(i+1, 3, "--shards", "1", "--admin-listen", "127.0.0.1:0")...))
		defer nodes[i].Kill()
	}
	for _, address := range cluster.Clients {
		w.check(nil, harness.WaitReady(w.Context(), http.DefaultClient, "http://"+address))
	}
	w.endpoint = "http://" + cluster.Clients[0]
	w.check(w.client().CreateQueue(w.Context(), &sqs.CreateQueueInput{QueueName: new("q")}))
	send := func() error {
		_, err := w.client(withoutRetries).SendMessage(w.Context(), &sqs.SendMessageInput{QueueUrl: new("q"), MessageBody: new("m")})
		return err
	}
	for began := time.Now(); time.Since(began) < 2*time.Second; { // leadership settles under this load
		w.check(nil, send())
	}
	leader := slices.IndexFunc(cluster.Clients, func(address string) bool {
		metrics, _ := harness.Get(http.DefaultClient, "http://"+address+"/metrics")
		return bytes.Contains(metrics, []byte("\nsqsd_shards_led 1\n"))
	})
	if leader < 0 {
		w.Fatal("the shard has no leader")
	}
	w.endpoint = "http://" + cluster.Clients[(leader+1)%3]
	w.check(nil, send())
	killed := time.Now()
	w.check(nil, nodes[leader].Kill())
	for err := send(); err != nil; err = send() {
		if time.Since(killed) > harness.WaitLimit {
			w.Fatal(err)
		}
	}
	return time.Since(killed)
}
