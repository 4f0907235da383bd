package server

import (
	"errors"
	"io"
	"log/slog"
	"testing"

	"sqsd/cmd/sqsd/internal/logbuffer"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/node/codec"
)

func discardedLogs() *logbuffer.Buffer {
	return logbuffer.New(io.Discard, func(io.Writer) *slog.Logger { return slog.New(slog.DiscardHandler) })
}

func TestFailureStopsServer(t *testing.T) {
	v, err := Start(t.Context(), Config{
		DataDir: t.TempDir(), Listen: "127.0.0.1:0", MaxConnections: 1, MaxFormat: codec.NewestFormat, Access: auth.Off,
	}, discardedLogs())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // a failed server leaves this to the exit of its process, and would still write to the directory
		v.stopReplicas()
		if err := errors.Join(v.disk.Close(), v.dir.Close()); err != nil {
			t.Error(err)
		}
	})
	broken := errors.New("the disk is gone")
	v.fail(broken)
	v.fail(errors.New("a consequence"))
	if err := v.Serve(t.Context()); !errors.Is(err, broken) {
		t.Errorf("Serve returned %v, want %v", err, broken)
	}
}
