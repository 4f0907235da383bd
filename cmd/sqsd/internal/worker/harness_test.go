package worker

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/sqsdtest"
	"sqsd/wire"
)

// fixture has a queue, a worker and a target inside a synctest bubble, where time is virtual.
type fixture struct {
	*testing.T
	Config
	server *sqsdtest.Server
	stop   func()

	refuses, hangsUp atomic.Bool // what the target does with a new connection
	calls            atomic.Int64
	mu               sync.Mutex
	log              strings.Builder
	level            slog.LevelVar
}

func withQueue(t *testing.T, name string, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, server: sqsdtest.Start(t)}
		f.Config = Config{
			SQS: sqs.NewFromConfig(f.server.Config()), QueueURL: name, Explain: func(err error) error { return err },
			Logger:   slog.New(slog.NewTextHandler(f, &slog.HandlerOptions{Level: &f.level})),
			Target:   &url.URL{Scheme: "http", Host: "target.invalid", Path: "/secret"},
			Protocol: Lambda{ReportBatchItemFailures: true, AllowEmptyResponse: true}, BatchSize: 10, Concurrency: 1, Timeout: DefaultTimeout,
			Headers: func() Headers { return Headers{} }, Metrics: NewMetrics(1), MaxHold: MaxTimeout,
		}
		f.Rejections, _ = ParseRejections(DefaultRejections)
		f.Reconnect = func(context.Context) (*sqs.Client, error) { return f.SQS, nil }
		f.create(name)
		test(f)
	})
}

func (f *fixture) create(queue string) {
	create := &sqs.CreateQueueInput{QueueName: &queue}
	if wire.IsFIFO(queue) {
		create.Attributes = map[string]string{"FifoQueue": "true", "ContentBasedDeduplication": "true"}
	}
	f.must(f.SQS.CreateQueue(f.Context(), create))
}

func (f *fixture) must(_ any, err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// send uses the first letter of a body as its group.
func (f *fixture) send(bodies ...string) {
	for _, body := range bodies {
		f.must(f.SQS.SendMessage(f.Context(), &sqs.SendMessageInput{QueueUrl: &f.QueueURL, MessageBody: &body, MessageGroupId: new(body[:1])}))
	}
}

type pipeListener chan net.Conn

func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
func (l pipeListener) Close() error   { close(l); return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// start runs the worker and its target for a second.
func (f *fixture) start(handle http.HandlerFunc) {
	listener, web := make(pipeListener), &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.calls.Add(1)
		handle(w, r)
	})}
	go web.Serve(listener)
	f.Dial = func(context.Context, string, string) (net.Conn, error) {
		switch near, far := net.Pipe(); {
		case f.refuses.Load():
			return nil, errors.New("connection refused")
		case f.hangsUp.Load():
			return near, far.Close()
		default:
			listener <- far
			return near, nil
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- Run(ctx, f.Config) }()
	stop := sync.OnceFunc(func() {
		cancel()
		f.must(nil, <-ended)
	})
	f.stop = stop
	f.Cleanup(func() {
		stop()
		f.advance(time.Second) // for a last probe
		web.Close()
	})
	f.advance(time.Second)
}

func (f *fixture) advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (f *fixture) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.Output().Write(line)
	return f.log.Write(line)
}

func (f *fixture) wantLogged(text string, times int) {
	f.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if got := strings.Count(f.log.String(), text); got != times {
		f.Errorf("the log has %q %d times, want %d", text, got, times)
	}
}

// wantStored checks the first two letters and the receive count of each message in the queue, as in "a1:0 a2:1".
func (f *fixture) wantStored(want string) {
	f.Helper()
	var got []string
	for _, m := range f.server.Messages(f.QueueURL) {
		got = append(got, m.Body[:2]+":"+m.Attributes["ApproximateReceiveCount"])
	}
	if strings.Join(got, " ") != want {
		f.Errorf("the queue has %q, want %q", got, want)
	}
}

// deadLetterQueue is the name that deadLetterAfter uses.
func (f *fixture) deadLetterQueue() string { return "dead-" + f.QueueURL }

func (f *fixture) wantDrained(deadLetters int) {
	f.Helper()
	f.wantStored("")
	if got := len(f.server.Messages(f.deadLetterQueue())); got != deadLetters {
		f.Errorf("%d messages were dead-lettered, want %d", got, deadLetters)
	}
}

func (f *fixture) wantCalls(want int64) {
	f.Helper()
	if got := f.calls.Load(); got != want {
		f.Errorf("the target got %d calls, want %d", got, want)
	}
}

// function serves a function that reports the records that handle rejects.
func function(handle func(body string) bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var event events.SQSEvent
		var response events.SQSEventResponse
		json.NewDecoder(r.Body).Decode(&event)
		for _, m := range event.Records {
			if !handle(m.Body) {
				response.BatchItemFailures = append(response.BatchItemFailures, events.SQSBatchItemFailure{ItemIdentifier: m.MessageId})
			}
		}
		json.NewEncoder(w).Encode(response)
	}
}

func respond(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if header != nil {
			w.Header().Set(header[0], header[1])
		}
		w.WriteHeader(status)
		w.Write([]byte(body))
	}
}
