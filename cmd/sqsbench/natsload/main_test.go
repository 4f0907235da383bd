package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// meter records the most messages in flight, and ends the load after 200 acknowledgements.
type meter struct {
	nats.JetStreamContext
	acknowledged atomic.Int64
	sent, most   int64
}

var errEnough = errors.New("enough")

func (m *meter) PublishMsgAsync(message *nats.Msg, options ...nats.PubOpt) (nats.PubAckFuture, error) {
	if m.acknowledged.Load() == 200 {
		return nil, errEnough
	}
	m.sent++
	m.most = max(m.most, m.sent-m.acknowledged.Load())
	return m.JetStreamContext.PublishMsgAsync(message, options...)
}

func TestWindowIsTheNumberOfMessagesInFlight(t *testing.T) {
	options := server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(), NoSigs: true}
	s, err := server.NewServer(&options)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer s.Shutdown()
	if !s.ReadyForConnections(timeout) {
		t.Fatal("the server did not start")
	}
	if err := createQueue([]string{s.ClientURL()}); err != nil {
		t.Fatal(err)
	}
	for _, *window = range []int{1, 10, 256} {
		js, err := connect(s.ClientURL())
		if err != nil {
			t.Fatal(err)
		}
		m := &meter{JetStreamContext: js}
		if err := sendWindow(m, &m.acknowledged); !errors.Is(err, errEnough) || m.most != int64(*window) {
			t.Errorf("-window %d: up to %d messages were in flight, %v", *window, m.most, err)
		}
	}
}

// Each of the three modes runs against real nats-server processes, including a secured cluster and one behind the relay.
func TestSuiteComparesSqsdWithNATS(t *testing.T) {
	dir := t.TempDir()
	run := func(in string, words ...string) {
		t.Helper()
		command := exec.CommandContext(t.Context(), words[0], words[1:]...)
		command.Dir = in
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", words, err, out)
		}
	}
	bin := filepath.Join(dir, "bin") + string(filepath.Separator)
	run(".", "go", "build", "-o", bin, ".", "github.com/nats-io/nats-server/v2")
	run("../../..", "go", "build", "-o", bin, "./cmd/sqsd", "./cmd/sqsbench")
	rows := []string{"1: SendMessage, 1 client", "3: production, Query, loop of", "3: zones, SendMessageBatch"}
	for _, only := range rows {
		run(dir, bin+"sqsbench", "suite", "--rounds", "1", "--warmup", "100ms", "--duration", "2s", "--only", only)
	}
	text, err := os.ReadFile(filepath.Join(dir, "out", "benchmarks.json"))
	var results struct{ Rows []struct{ Against string } }
	if err := errors.Join(err, json.Unmarshal(text, &results)); err != nil {
		t.Fatal(err)
	}
	compared := 0
	for _, row := range results.Rows {
		if row.Against == "NATS JetStream" {
			compared++
		}
	}
	if compared != len(rows) {
		t.Errorf("%d rows compare with NATS, want %d:\n%s", compared, len(rows), text)
	}
}
