//go:build unix

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/api/limit"
)

func TestLeakedConnectionsDoNotExhaustFileDescriptors(t *testing.T) {
	t.Parallel()
	const available = 700
	files, dir := limit.DivideFiles(available, 10_000), shortDir(t)
	c := spawn(t, "sh", append([]string{"-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, available), os.Args[0]},
		onAnyPort([]string{"--data-dir", dir, "--shards", "1", "--admin-listen", "127.0.0.1:0"})...), nil)
	if !c.waitServing(t) {
		t.Fatalf("sqsd exited: %s", c.stderr)
	}
	c.waitLog(t, "the open file limit is too low for --max-connections")
	listeners := []struct {
		name, network, address string
		connectionLimit        int
		client                 *process
	}{
		{"sqs", "tcp", c.endpoint, files.SQS, &c.process},
		{"admin", "tcp", c.admin(t).endpoint, files.Admin, c.admin(t)},
		{"socket", "unix", admin.Socket(dir), files.Socket, c.atSocket()},
	}
	for _, l := range listeners {
		for range l.connectionLimit + 20 {
			conn, err := net.Dial(l.network, strings.TrimPrefix(l.address, "http://"))
			must(t, err)
			defer conn.Close()
			fmt.Fprint(conn, "GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n")
		}
	}
	for _, l := range listeners {
		status, metrics := l.client.get(t, "/metrics")
		if full := fmt.Sprintf("sqsd_listener_connections{listener=%q} %d\n", l.name, l.connectionLimit); status != http.StatusOK ||
			!strings.Contains(metrics, full) {
			t.Errorf("/metrics responds with %d, and lacks %s", status, full)
		}
	}
	client := c.client()
	send(t, client, createQueue(t, client, "q"), "x")
}
