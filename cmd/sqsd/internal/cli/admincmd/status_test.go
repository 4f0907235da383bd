package admincmd

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
)

func TestHealthAsksTheSQSEndpointOnlyIfNoNodeIsNamedOrFound(t *testing.T) {
	respond := func(status int) *httptest.Server {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(server.Close)
		return server
	}
	ready, unready, closed := respond(http.StatusOK).Listener, respond(http.StatusServiceUnavailable).Listener, respond(http.StatusOK)
	closed.Close()
	balancer := http.NewServeMux()
	balancer.HandleFunc("/health/ready", func(http.ResponseWriter, *http.Request) {})
	otherNode := httptest.NewServer(balancer)
	defer otherNode.Close()
	absent, onAllAddresses := closed.Listener.Addr().String(), fmt.Sprint("0.0.0.0:", ready.Addr().(*net.TCPAddr).Port)
	for name, c := range map[string]struct {
		admin, sqs, listen, flag string
		isReady                  bool
	}{
		"another admin port":   {admin: absent, sqs: ready.Addr().String(), isReady: true},
		"another SQS port too": {admin: absent, sqs: absent, listen: onAllAddresses, isReady: true},
		"a container":          {admin: absent, sqs: absent, listen: otherNode.Listener.Addr().String(), isReady: true},
		"no server":            {admin: absent, sqs: absent},
		"a load balancer":      {admin: absent, sqs: otherNode.Listener.Addr().String()},
		"an unready node":      {admin: unready.Addr().String(), sqs: ready.Addr().String()},
		"a named node":         {admin: absent, sqs: ready.Addr().String(), flag: absent},
	} {
		t.Setenv("SQSD_LISTEN", c.listen)
		s := &session{admin: adminclient.New(&adminclient.Target{}, c.admin)}
		s.admin.Usual = adminclient.Places{Address: c.sqs}
		cmd := s.health()
		s.admin.URL = c.flag
		cmd.SetArgs([]string{})
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.ExecuteContext(t.Context()); (err == nil) != c.isReady {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
