package main

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/cmd/sqsbench/internal/null"
)

// asSqsbench is the environment variable that makes the test binary act as sqsbench, so that a null server can start its followers.
const asSqsbench = "TEST_AS_SQSBENCH"

func TestMain(m *testing.M) {
	if os.Getenv(asSqsbench) != "" {
		main()
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func TestFlagsComeFromArgumentsAndEnvironment(t *testing.T) {
	t.Setenv("SQSBENCH_CLIENTS", "7")
	t.Setenv("SQSBENCH_BODY", "9")
	var cfg load.Config
	if err := parse(loadFlags(&cfg), []string{"-mode", "send", "-body", "10"}); err != nil {
		t.Fatal(err)
	}
	if cfg.Mode != "send" || cfg.Clients != 7 || cfg.Body != 10 || cfg.Queue != "bench" {
		t.Errorf("got %+v", cfg)
	}
}

func TestBadCommandLinesAreRejected(t *testing.T) {
	for _, test := range []struct {
		run  command
		args []string
		want string
	}{
		{loadCommand, []string{"sned"}, `"sned" is not a flag`},
		{loadCommand, []string{"-endpoint", "localhost:9324"}, "want http://host:port"},
		{loadCommand, []string{"-mode", "sned"}, `unknown mode "sned"`},
		{loadCommand, []string{"-against", "b:1"}, "-against:"},
		{loadCommand, []string{"-against", "http://b:1", "-rounds", "0"}, "-rounds is 0"},
		{pageCommand, []string{"-out", "internal"}, "-out must name a directory written by sqsbench suite"},
		{suiteCommand, []string{"-out", "../../docs/reference", "-against", "old/sqsd"}, "-against cannot update"},
		{suiteCommand, []string{"-out", "", "-only", "no such row"}, `-only "no such row" matches no row`},
		{suiteCommand, []string{"-out", "", "-against", "a", "-also-against", "b"}, "-against conflicts with -also-against"},
		{relayCommand, nil, "-routes is empty"},
		{relayCommand, []string{"-routes", "127.0.0.1:0"}, "want listen=target"},
		{nullCommand, []string{"-replicas", "2"}, "require -wal"},
		{nullCommand, []string{"-listen", "nowhere"}, "nowhere"},
		{nullCommand, []string{"-listen", "127.0.0.1:0", "-wal", "/no/such/directory/log"}, "/no/such/directory/log"},
	} {
		t.Run(strings.Join(test.args, " "), func(t *testing.T) {
			err := test.run(t.Context(), test.args)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %q in it", err, test.want)
			}
		})
	}
}

// The test data is a benchmarks.json, reduced to four rows.
func TestPageRendersStoredResults(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/results")); err != nil {
		t.Fatal(err)
	}
	if err := pageCommand(t.Context(), []string{"-out", dir}); err != nil {
		t.Fatal(err)
	}
	original, err := os.ReadFile("testdata/results/benchmarks.json")
	if err != nil {
		t.Fatal(err)
	}
	for file, wants := range map[string][]string{
		"benchmarks.json": {string(original)},
		"benchmarks.svg":  {">NATS JetStream</text>", ">4.83</text>", ">Three nodes</text>"},
		"benchmarks.md": {
			"| 1 | SendMessage, 64 clients | 21,700 | 2.40 / 11.15 |  | 324 MB |  | null server, 21,800/s, 2.70 / 8.49 ms | **1.00** (0.90 – 1.27)",
			// A workload has one rate: neither a second baseline nor sqsd as a baseline repeats it.
			"| 1 | SendMessage, 64 clients |  |  |  |  |  | NATS JetStream, 4,660/s | **4.83** (4.43 – 4.96) |\n",
			" MB |  | not signed | **",
			"Measured on 23 December 2026, 5 rounds of 3s each: 2 cores",
		},
	} {
		got, err := os.ReadFile(filepath.Join(dir, file))
		for _, want := range wants {
			if err != nil || !strings.Contains(string(got), want) {
				t.Errorf("%s lacks %q: %v\n%s", file, want, err, got)
			}
		}
	}
}

func TestNullServerLogsSendsOnQuorum(t *testing.T) {
	t.Setenv(asSqsbench, "1")
	wal := filepath.Join(t.TempDir(), "wal")
	log, err := openLog(wal, 2)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	served := make(chan error)
	go func() { served <- null.Serve(ctx, listener, log) }()
	cfg := load.Default()
	cfg.Endpoints, cfg.Mode, cfg.Count = []*url.URL{{Scheme: "http", Host: listener.Addr().String()}}, "send", 100
	if report, err := load.Run(ctx, cfg); err != nil || report.Messages != 100 {
		t.Errorf("%d messages, errors %v, %v", report.Messages, report.Errors, err)
	}
	stop()
	if err := errors.Join(<-served, log.Close()); err != nil {
		t.Error(err)
	}
	own, err := os.ReadFile(wal)
	if err != nil || len(own) < 100*cfg.Body {
		t.Fatalf("the log has %d bytes, %v", len(own), err)
	}
	first, err1 := os.ReadFile(wal + ".1")
	second, err2 := os.ReadFile(wal + ".2")
	if !bytes.Equal(first, own) && !bytes.Equal(second, own) {
		t.Errorf("the log has %d bytes, its copies %d and %d, %v, %v", len(own), len(first), len(second), err1, err2)
	}
}
