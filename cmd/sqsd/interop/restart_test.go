//go:build interop

package interop

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/interop/install"
	"sqsd/jepsen/harness"
)

// TestWorkersSurviveServerRestarts kills the server whenever the program prints a line that requests it. The workers use the SDK's
// defaults.
func TestWorkersSurviveServerRestarts(t *testing.T) {
	t.Parallel()
	began := time.Now()
	dir := ready(t, install.Python("dramatiq"), "dramatiq")
	installed := time.Since(began)
	defer func() { ran(t, installed, time.Since(began)-installed, "") }()
	must(t, install.Copy(dir, "dramatiq/round_trip.py"))
	server, endpoint := startService(t, signed(t)...)

	ctx, cancel := context.WithTimeout(t.Context(), sessionTime)
	defer cancel()
	cmd := install.Command(ctx, dir, []string{"bin/python", "round_trip.py"})
	cmd.Env = append(environment(dir, endpoint), "SQS_PREFIX="+queuePrefix("dramatiq"))
	var log strings.Builder
	cmd.Stderr = &log
	stdout := ok(cmd.StdoutPipe())(t)
	must(t, cmd.Start())
	restarts := 0
	for lines := bufio.NewScanner(stdout); lines.Scan(); restarts++ {
		must(t, server.Kill())
		startProcess(t, server, endpoint)
	}
	if err := cmd.Wait(); err != nil || restarts == 0 {
		t.Fatalf("%v after %d restarts: %s", err, restarts, log.String())
	}
}

// startService runs sqsd as systemd does: its port stays open while it is down.
func startService(t *testing.T, settings ...string) (server *harness.Process, endpoint string) {
	t.Helper()
	listener := ok(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close() // port is a duplicate
	address, port := listener.Addr().String(), ok(listener.(*net.TCPListener).File())(t)
	t.Cleanup(func() { port.Close() })
	args := []string{"-c", `LISTEN_PID=$$ exec "$0" "$@"`, ok(build())(t), "--listen", address, "--data-dir", t.TempDir()}
	server, endpoint = newProcess(t, "sh", append(args, settings...)), "http://"+address
	server.Configure = func(cmd *exec.Cmd) {
		cmd.Env = append(os.Environ(), "LISTEN_FDS=1", "LISTEN_FDNAMES=listen-"+strings.ReplaceAll(address, ":", "_"))
		cmd.ExtraFiles = []*os.File{port}
	}
	startProcess(t, server, endpoint)
	return server, endpoint
}
