//go:build linux

package e2e

import (
	"context"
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
	"syscall"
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

// site is a machine that follows docs/offsite-backups.md, with the page's paths below root.
type site struct {
	*process
	bucket              *bucket
	root, backups, page string
}

// newSite returns a site that is connected to a bucket, and has no server yet.
func newSite(t *testing.T, b *bucket) *site {
	root := shortDir(t)
	s := &site{bucket: b, root: root, backups: root + "/backups"}
	deploy, err := filepath.Abs("../../../docs/deploy")
	must(t, err)
	s.page = strings.NewReplacer("/var/lib/sqsd-backups", s.backups, "/var/lib/sqsd", root+"/data", "/etc/sqsd", root+"/etc",
		"/usr/local/bin", root+"/bin", "docs/deploy", "'"+deploy+"'").Replace(readDoc(t, "offsite-backups.md"))
	for _, dir := range []string{s.backups, root + "/etc", root + "/bin"} {
		must(t, os.Mkdir(dir, 0o700))
	}
	self, err := os.Executable()
	must(t, err)
	must(t, os.Symlink(self, root+"/bin/sqsd"))
	s.follow(t, "Connect to the storage")
	return s
}

// serve starts the page's server.
func (s *site) serve(t *testing.T, shards string) {
	s.process = start(t, append(strings.Fields(fencedBlocks(s.page, "console"))[1:], "--admin-listen", "127.0.0.1:0", "--shards", shards)...)
}

// shell runs commands. Their environment is built from nothing, so rclone finds no credentials or endpoint but those of the bucket.
func (s *site) shell(t *testing.T, script string, wantCode int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitLimit)
	defer cancel()
	sh := exec.CommandContext(ctx, "sh", "-ec", script)
	sh.Dir, sh.SysProcAttr = s.root, &syscall.SysProcAttr{Setpgid: true}
	sh.Cancel = func() error { return syscall.Kill(-sh.Process.Pid, syscall.SIGKILL) }
	sh.Env = []string{
		"PATH=" + s.root + "/bin:" + os.Getenv("PATH"), "HOME=" + s.root, "TMPDIR=" + s.root, asServer + "=" + thisVersion,
		"SQSD_DATA_DIR=" + s.root + "/data", "RCLONE_CONFIG=" + s.root + "/etc/rclone.conf", "AWS_EC2_METADATA_DISABLED=true",
		"ENDPOINT=" + s.bucket.endpoint, "REGION=us-east-1", "BUCKET=bucket/site", "ACCESS_KEY=key", "SECRET_KEY=secret", "VAULT_PASSWORD=a b",
	}
	if said, err := sh.CombinedOutput(); (err == nil) != (wantCode == exitOK) {
		t.Errorf("%s\nended with %v, want %d:\n%s", script, err, wantCode, said)
	}
}

// commands returns the shell commands under a heading.
func (s *site) commands(t *testing.T, heading string) string {
	t.Helper()
	_, section, _ := strings.Cut(s.page, "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	script := fencedBlocks(section, "sh")
	if script == "" {
		t.Fatalf("the page has no commands under %q", heading)
	}
	return script
}

func (s *site) follow(t *testing.T, heading string) {
	t.Helper()
	if s.shell(t, s.commands(t, heading), exitOK); t.Failed() {
		t.FailNow()
	}
}

// runCron runs the page's cron job once.
func (s *site) runCron(t *testing.T, wantCode int) {
	t.Helper()
	s.shell(t, strings.TrimPrefix(fencedBlocks(s.page, "cron"), "* * * * * sqsd "), wantCode)
}
