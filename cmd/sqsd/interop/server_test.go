//go:build interop

package interop

import (
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"sqsd/cmd/sqsd/interop/install"
	"sqsd/jepsen/harness"
)

const (
	region    = "eu-central-1"
	accessKey = "AKIDINTEROP"
	secretKey = "interop/secret+key"
)

// signed returns the flags of a server that verifies signatures.
func signed(t *testing.T) []string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "credentials")
	keys := "[interop]\naws_access_key_id = " + accessKey + "\naws_secret_access_key = " + secretKey + "\n"
	if err := os.WriteFile(file, []byte(keys), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--region", region, "--credentials", file}
}

// build compiles the server once.
var build = sync.OnceValues(func() (string, error) {
	binary, err := filepath.Abs(filepath.Join(install.Cache, "sqsd"))
	if err != nil {
		return "", err
	}
	return binary, harness.Build(install.Cache, "sqsd")
})

// startServer runs sqsd on a free port and returns its URL.
func startServer(t *testing.T, settings ...string) string {
	t.Helper()
	layout := ok(harness.NewCluster(t.TempDir(), 1))(t)
	server, endpoint := newProcess(t, ok(build())(t), layout.Args(1, settings...)), "http://"+layout.Clients[0]
	startProcess(t, server, endpoint)
	return endpoint
}

// newProcess prepares a server, which must shut down cleanly when the test ends.
func newProcess(t *testing.T, binary string, args []string) *harness.Process {
	p := harness.NewProcess(binary, args, filepath.Join(t.TempDir(), "log"))
	t.Cleanup(func() {
		if state, err := p.Stop(syscall.SIGTERM); err != nil || !state.Success() {
			t.Errorf("sqsd exited with %v: %v", state, err)
		}
		if t.Failed() {
			t.Logf("server log:\n%s", ok(os.ReadFile(p.LogPath()))(t))
		}
	})
	return p
}

func startProcess(t *testing.T, p *harness.Process, endpoint string) {
	t.Helper()
	must(t, p.Start())
	must(t, harness.WaitReady(t.Context(), http.DefaultClient, endpoint))
}
