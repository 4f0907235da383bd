package adminclient

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin"
)

// serveAtSocket starts a fake node, and returns its data directory.
func serveAtSocket(t *testing.T, handler http.HandlerFunc) (dir string, stop func()) {
	dir, err := os.MkdirTemp("", "node") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	l, err := admin.ListenAtSocket(dir)
	if err != nil {
		t.Fatal(err)
	}

	server := &http.Server{Handler: handler}
	go server.Serve(l)
	stop = func() { server.Close() }
	t.Cleanup(stop)
	return dir, stop
}

// An import or a recovery that was planned on one server must not be carried out on another.
func TestCommandStaysWithTheNodeThatItHasFound(t *testing.T) {
	unsetVariables(t)
	other := func(_ http.ResponseWriter, r *http.Request) { t.Errorf("another server got %s %s", r.Method, r.URL) }
	otherEndpoint := httptest.NewServer(http.HandlerFunc(other))
	defer otherEndpoint.Close()

	dir, stop := serveAtSocket(t, func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("{}")) })
	c := New(&Target{}, otherEndpoint.Listener.Addr().String())
	c.Usual = Places{DataDirs: []string{dir}}
	if err := c.GetJSON(t.Context(), "/recovery", &struct{}{}); err != nil {
		t.Fatal(err)
	}

	stop()
	otherDir, _ := serveAtSocket(t, other)
	c.Usual.DataDirs = append(c.Usual.DataDirs, otherDir)
	resp, err := c.Change(t.Context(), "/recovery", nil, "")
	if err == nil {
		resp.Body.Close()
	} else if want := "no node is running on " + dir; !strings.Contains(err.Error(), want) {
		t.Errorf("got %q, want %q", err, want)
	}
}

func unsetVariables(t *testing.T) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "SQSD_") || strings.HasPrefix(name, endpointVariable) {
			t.Setenv(name, "")
			os.Unsetenv(name)
		}
	}
}
