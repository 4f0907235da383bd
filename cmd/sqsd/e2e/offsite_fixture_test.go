//go:build linux

package e2e

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// bucket is "rclone serve s3" behind a proxy. The proxy verifies all restore points after every write, and so checks each state that an
// interrupted copy could leave.
type bucket struct {
	dir, endpoint string

	mu    sync.Mutex
	allow func(*http.Request) bool // called before each write, unless it is nil
}

func startBucket(t *testing.T) *bucket {
	skipIfShort(t)
	help, _ := exec.Command("rclone", "serve", "s3", "--help").Output()
	if !strings.Contains(string(help), "--auth-key") && os.Getenv("CI") != "true" {
		t.Skip("rclone is not installed, or too old to serve S3")
	}
	root, address := t.TempDir(), freeAddresses(t, 1)[0]
	b := &bucket{dir: filepath.Join(root, "bucket")}
	must(t, os.Mkdir(b.dir, 0o700))
	said := newOutput()
	server := exec.CommandContext(t.Context(), "rclone", "serve", "s3", "--addr", address, "--auth-key", "key,secret", root)
	server.Env, server.Stderr = []string{"HOME=" + t.TempDir()}, said
	must(t, server.Start())
	t.Cleanup(func() {
		if _ = server.Wait(); t.Failed() {
			t.Logf("rclone serve s3: %s", said)
		}
	})
	eventually(t, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.mu.Lock()
		defer b.mu.Unlock()
		writes := r.Method != http.MethodGet && r.Method != http.MethodHead
		if writes && b.allow != nil && !b.allow(r) {
			w.WriteHeader(http.StatusForbidden)
		} else if proxy.ServeHTTP(w, r); writes {
			b.verify(t, r)
		}
	}))
	t.Cleanup(front.Close)
	b.endpoint = front.URL
	return b
}

func (b *bucket) verify(t *testing.T, after *http.Request) {
	folder := filepath.Dir(filepath.Join(b.dir, "..", after.URL.Path))
	said, code := runCLI(t, "backups", "verify", folder)
	if isNew := after.Method == http.MethodPut && strings.Contains(said, "has no restore points"); code != exitOK && !isNew {
		t.Errorf("after %s %s: %s", after.Method, after.URL.Path, said)
	}
}

func (b *bucket) beforeWrites(allow func(*http.Request) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.allow = allow
}

// duringNextCopy calls f before the next write.
func (b *bucket) duringNextCopy(f func()) {
	once := sync.OnceFunc(f)
	b.beforeWrites(func(*http.Request) bool { once(); return true })
}

// files returns the files of all folders.
func (b *bucket) files() []string { return visibleFiles(b.dir + "/site/backups/*") }

func visibleFiles(dirPattern string) []string {
	names, _ := filepath.Glob(dirPattern + "/[^.]*")
	for i := range names {
		names[i] = filepath.Base(names[i])
	}
	return names
}

// site is a machine that follows docs/operate/backup.md, with the page's paths below its home.
type site struct {
	*process
	runbook
	bucket  *bucket
	backups string
}

// newSite returns a site that is connected to a bucket, and has no server yet.
func newSite(t *testing.T, b *bucket) *site {
	book := openRunbook(t, "operate/backup.md")
	home := book.home
	s := &site{bucket: b, backups: home + "/backups"}
	deploy, err := filepath.Abs("../../../docs/deploy")
	must(t, err)
	s.runbook = book.with("RCLONE_CONFIG="+home+"/etc/rclone.conf").replacing(t,
		"/var/lib/sqsd-backups", s.backups, "/var/lib/sqsd", home+"/data", "/etc/sqsd", home+"/etc", "/usr/local/bin", home+"/bin",
		"docs/deploy", "'"+deploy+"'", "https://s3.example.org", b.endpoint, "example-backups/production", "bucket/site",
		"ACCESS_KEY=…", "ACCESS_KEY=key", "SECRET_KEY=…", "SECRET_KEY=secret", "VAULT_PASSWORD=…", "VAULT_PASSWORD='a b'")
	s.want(t, "mkdir backups etc\n"+s.block(t, "Connect to the storage", 1)+s.block(t, "Connect to the storage", 2), exitOK)
	return s
}

// shell runs commands, also from the bucket's goroutines. exitFailed stands for any failure, because rclone has many exit codes.
func (s *site) shell(t *testing.T, script string, wantCode int) {
	t.Helper()
	said, code := s.try(t, script)
	if (code == exitOK) != (wantCode == exitOK) {
		t.Errorf("%s\nexited with %d, want %d:\n%s", script, code, wantCode, said)
	}
}

// cronJob returns the command of the page's cron job.
func (s *site) cronJob(t *testing.T) string {
	return strings.TrimPrefix(s.block(t, "Copy the backups", 2), "* * * * * sqsd ")
}

// cronJobTo returns the cron job with a directory below the home as its destination.
func (s *site) cronJobTo(t *testing.T, dir string) string {
	return strings.Replace(s.cronJob(t), "offsite:backups", ":local:"+dir, 1)
}

func (s *site) runCron(t *testing.T, wantCode int) {
	t.Helper()
	s.shell(t, s.cronJob(t), wantCode)
}
