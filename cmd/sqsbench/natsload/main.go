// Command natsload runs sqsbench's workloads against NATS JetStream and prints the throughput in the format of sqsbench -json. It is a
// separate module, so that sqsd does not depend on NATS.
package main

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

const (
	subject  = "bench"
	consumer = "workers"
	timeout  = 30 * time.Second
)

var (
	servers  = flag.String("servers", "nats://127.0.0.1:4222", "comma-separated server `URLs`; the stream has one replica on each")
	mode     = flag.String("mode", "send", "workload: send, window (pipelined sends) or loop (send, receive, acknowledge)")
	window   = flag.Int("window", 256, "messages in flight per client in window mode; 10 matches a full SendMessageBatch")
	clients  = flag.Int("clients", 16, "number of connections")
	body     = flag.Int("body", 1024, "message size in `bytes`")
	warmup   = flag.Duration("warmup", 2*time.Second, "warm-up before the measurement")
	duration = flag.Duration("duration", 10*time.Second, "length of the measurement")
	count    = flag.Int64("count", 0, "send this many messages and exit, instead of measuring a workload")
	create   = flag.Bool("create", true, "create the stream, which needs all its servers")
	batch    = flag.Int("batch", 1, "messages per step in loop mode")
	ca       = flag.String("ca", "", "use TLS, and trust the CA in this `file`")
	stdin    = flag.Bool("stdin", false, "cut the bodies from standard input instead of random text")
	header   = nats.Header{}
)

func main() {
	flag.Func("header", "add the header `name=value` to every message; repeatable", func(field string) error {
		name, value, _ := strings.Cut(field, "=")
		header.Add(name, value)
		return nil
	})
	flag.Parse()

	if *stdin {
		var err error
		if text, err = io.ReadAll(os.Stdin); err != nil {
			log.Fatal(err)
		}
	}

	load := map[string]func(nats.JetStreamContext, *atomic.Int64) error{"send": send, "window": sendWindow, "loop": loop}[*mode]
	if load == nil {
		log.Fatalf("unknown mode %q, want send, window or loop", *mode)
	}
	if *window < 1 || *batch < 1 {
		log.Fatalf("-window is %d and -batch is %d, want at least 1 of each", *window, *batch)
	}
	if *body < 1 || *body > len(text) {
		log.Fatalf("-body is %d, want 1 to %d", *body, len(text))
	}

	urls := strings.Split(*servers, ",")
	if *create {
		if err := createQueue(urls); err != nil {
			log.Fatal(err)
		}
	}

	var connections []nats.JetStreamContext
	for i := range *clients {
		js, err := connect(urls[i%len(urls)])
		if err != nil {
			log.Fatal(err)
		}
		connections = append(connections, js)
	}

	if *count > 0 {
		fill(connections)
		return
	}

	var done atomic.Int64
	for _, js := range connections {
		go func() { log.Fatal(load(js, &done)) }()
	}

	time.Sleep(*warmup)
	start := time.Now()
	before := done.Load()
	time.Sleep(*duration)
	rate := float64(done.Load()-before) / time.Since(start).Seconds()
	if err := json.NewEncoder(os.Stdout).Encode(map[string]float64{"messages_per_second": rate}); err != nil {
		log.Fatal(err)
	}
}

func dial(url string) (*nats.Conn, error) {
	if *ca != "" {
		return nats.Connect(url, nats.RootCAs(*ca))
	}
	return nats.Connect(url)
}

func connect(url string) (nats.JetStreamContext, error) {
	conn, err := dial(url)
	if err != nil {
		return nil, err
	}
	return conn.JetStream(nats.MaxWait(timeout), nats.PublishAsyncMaxPending(max(*window, *batch)+1))
}

// createQueue waits for the servers and creates a work-queue stream with one consumer for all clients.
func createQueue(urls []string) error {
	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		err := tryCreateQueue(urls)
		if err == nil || time.Since(start) > timeout {
			return err
		}
	}
}

func tryCreateQueue(urls []string) error {
	for _, url := range urls {
		conn, err := dial(url)
		if err != nil {
			return err
		}
		conn.Close()
	}

	conn, err := dial(urls[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := conn.JetStream(nats.MaxWait(5 * time.Second))
	if err != nil {
		return err
	}

	stream := nats.StreamConfig{Name: subject, Subjects: []string{subject}, Retention: nats.WorkQueuePolicy, Storage: nats.FileStorage,
		Replicas: len(urls)}
	if _, err := js.AddStream(&stream); err != nil {
		return fmt.Errorf("create the stream: %w", err)
	}
	_, err = js.AddConsumer(subject, &nats.ConsumerConfig{Durable: consumer, AckPolicy: nats.AckExplicitPolicy})
	return err
}

// text is far larger than any window in which a server compresses. Messages are cut from it in turn, as in sqsbench.
var (
	text  = randomText()
	taken atomic.Int64
)

func randomText() []byte {
	random := make([]byte, 12<<20)
	rand.Read(random)
	return base64.StdEncoding.AppendEncode(nil, random)
}

func nextMessage() *nats.Msg {
	size := *body
	n := int(taken.Add(1) % int64(len(text)/size))
	return &nats.Msg{Subject: subject, Header: header, Data: text[n*size:][:size]}
}

func send(js nats.JetStreamContext, done *atomic.Int64) error {
	for {
		if _, err := js.PublishMsg(nextMessage()); err != nil {
			return err
		}
		done.Add(1)
	}
}

// fill sends -count messages. It retries while the stream has no leader.
func fill(connections []nats.JetStreamContext) {
	var claimed atomic.Int64
	var all sync.WaitGroup
	for _, js := range connections {
		all.Go(func() {
			for claimed.Add(1) <= *count {
				if _, err := js.PublishMsg(nextMessage(), nats.RetryAttempts(int(timeout/nats.DefaultPubRetryWait))); err != nil {
					log.Fatal(err)
				}
			}
		})
	}
	all.Wait()
}

// sendWindow keeps -window unacknowledged messages in flight.
func sendWindow(js nats.JetStreamContext, done *atomic.Int64) error {
	for pending := make(chan nats.PubAckFuture, *window); ; done.Add(1) {
		for len(pending) < *window {
			future, err := js.PublishMsgAsync(nextMessage())
			if err != nil {
				return err
			}
			pending <- future
		}
		if err := await(<-pending); err != nil {
			return err
		}
	}
}

func await(future nats.PubAckFuture) error {
	select {
	case <-future.Ok():
		return nil
	case err := <-future.Err():
		return err
	}
}

// sendBatch sends -batch messages at once, and waits until all are stored.
func sendBatch(js nats.JetStreamContext) error {
	var pending []nats.PubAckFuture
	for range *batch - 1 {
		future, err := js.PublishMsgAsync(nextMessage())
		if err != nil {
			return err
		}
		pending = append(pending, future)
	}

	_, err := js.PublishMsg(nextMessage())
	for i := 0; err == nil && i < len(pending); i++ {
		err = await(pending[i])
	}
	return err
}

// loop waits only for the confirmation of a batch's last acknowledgement, so that each step takes one round trip, as in SQS.
func loop(js nats.JetStreamContext, done *atomic.Int64) error {
	queue, err := js.PullSubscribe(subject, consumer, nats.Bind(subject, consumer))
	if err != nil {
		return err
	}

	for {
		if err := sendBatch(js); err != nil {
			return err
		}

		got, err := queue.Fetch(*batch, nats.MaxWait(timeout))
		if err != nil {
			return err
		}

		for _, m := range got[:len(got)-1] {
			if err := m.Ack(); err != nil {
				return err
			}
		}
		if err := got[len(got)-1].AckSync(); err != nil {
			return err
		}
		done.Add(int64(len(got)))
	}
}
