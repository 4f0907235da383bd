//go:build linux

package e2e

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/cli"
)

// shellPrelude defines the commands that the scripts below use. "same FILE" succeeds if FILE is a complete backup of the test's data.
// Scripts reach standard output through a link of their own, so that a regression cannot replace /dev/stdout when they run as root.
const shellPrelude = `set -euo pipefail
trap 'echo "failed: $BASH_COMMAND"' ERR
sqsd() { "$SQSD" "$@"; }
fails() { ! "$@"; }
same() { sqsd check "$1" > checked && grep -q '2 queues and 21 messages' checked; }
ln -s /dev/fd/1 stdout
`

// runScripts runs each script with bash, in an empty directory.
func runScripts(t *testing.T, scripts map[string]string, env ...string) {
	t.Helper()
	self, err := os.Executable()
	must(t, err)
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
			defer cancel()
			cmd := exec.CommandContext(ctx, "bash", "-c", shellPrelude+script)
			cmd.Dir, cmd.WaitDelay = t.TempDir(), time.Second
			cmd.Env = append(append(os.Environ(), asServer+"="+thisVersion, "SQSD="+self, "TMPDIR="+cmd.Dir), env...)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

func TestCommandsWriteToStreamsAndThroughSymlinks(t *testing.T) {
	skipIfShort(t)
	file := savedQueues(t)
	running := start(t, "--data-dir", shortDir(t), "--shards", "1")
	stopped := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	for _, p := range []*process{running, stopped} {
		p.wantImport(t, file, 2, 21, 0)
	}
	stopped.stop(t)
	scripts := map[string]string{
		"dash":                 `sqsd $SAVE - 2> summary | cat > got; same got; grep -q 'standard output' summary; test ! -e ./-`,
		"stdout to a pipe":     `sqsd $SAVE stdout | cat > got; same got; test -L stdout`,
		"stdout appended":      `echo first > log; sqsd $SAVE stdout >> log; test "$(head -1 log)" = first; tail -n +2 log > got; same got`,
		"descriptor appended":  `echo first > log; sqsd $SAVE /dev/fd/3 3>> log; test "$(head -1 log)" = first; tail -n +2 log > got; same got`,
		"named pipe":           `mkfifo p; exec 3<> p; sqsd $SAVE p; test -p p; exec 4< p 3>&-; cat <&4 > got; same got`,
		"process substitution": `sqsd $SAVE >(cat > got); wait $!; same got`,
		"device":               `sqsd $SAVE /dev/fd/3 3> /dev/null; sqsd $SAVE - > /dev/null`,
		"symlink":              `touch got; ln -s got link; sqsd $SAVE link; test -L link; same got; test $(stat -c %a got) = 600`,
		"dangling symlinks":    `mkdir -p a/b; ln -s a/b d; ln -s ../got d/next; ln -s d/next link; sqsd $SAVE link; test -L link; same a/got`,
		"symlink loop":         `ln -s link link; fails sqsd $SAVE link; test -L link`,
		"other files":          `echo mine > got.new; sqsd $SAVE got; same got; test "$(cat got.new)" = mine`,
		"another kind of file": `echo key > keys; fails sqsd $SAVE keys 2> error; grep -q 'was not replaced' error; test "$(cat keys)" = key`,
		"terminal":             `fails sqsd $SAVE - > /dev/ptmx 2> error; grep -q 'is a terminal' error`,
		"closed pipe":          `mkfifo p; exec 3<> p 4> p 3>&-; fails sqsd $SAVE - >&4`,
	}
	t.Run("backup", func(t *testing.T) { runScripts(t, scripts, "SAVE=backup --data-dir "+running.dir) })
	t.Run("export", func(t *testing.T) { runScripts(t, scripts, "SAVE=export "+stopped.dir) })
	runScripts(t, map[string]string{
		"user export": `sqsd user add shop; sqsd user export - > users; sqsd user remove shop; cat users | sqsd user import -
			ln -s got link; sqsd user export link; test -L link; grep -q shop got`,
	}, "SQSD_DATA_DIR="+running.dir)
}

func TestURLFileMayBeASymlink(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Symlink("url", filepath.Join(dir, "link")))
	p := start(t, "--test", "--url-file", filepath.Join(dir, "link"))
	if written, err := os.ReadFile(filepath.Join(dir, "url")); err != nil || string(written) != p.endpoint {
		t.Errorf("the link's target contains %q, %v; want %q", written, err, p.endpoint)
	}
}

func TestURLFileReplacesOnlyAURL(t *testing.T) {
	file := filepath.Join(t.TempDir(), "url")
	start(t, "--test", "--url-file", file).stop(t)
	start(t, "--test", "--url-file", file).stop(t)

	must(t, os.WriteFile(file, []byte("notes"), 0o600))
	said, code := runCLI(t, "--test", "--listen", "127.0.0.1:0", "--url-file", file)
	if code == exitOK || !strings.Contains(said, "not replaced") {
		t.Errorf("exit code %d: %s", code, said)
	}
}

func TestTruncatedBackupFailsAndKeepsTheOldFile(t *testing.T) {
	old := savedQueues(t)
	data, err := os.ReadFile(old)
	must(t, err)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(data[:len(data)/2]) }))
	defer node.Close()
	runScripts(t, map[string]string{
		"file":    `mkdir d; cp $OLD d/f; fails sqsd backup --admin $NODE d/f 2> e; grep -q incomplete e; same d/f; test "$(ls -A d)" = f`,
		"symlink": `cp $OLD f; ln -s f link; fails sqsd backup --admin $NODE link 2> e; grep -q incomplete e; same link`,
		"stream":  `fails sqsd backup --admin $NODE - > got; test -s got; fails sqsd check got`,
		"gzip":    `ln -s /dev/fd/3 out.gz; fails sqsd backup --admin $NODE out.gz 3> got; test -s got; fails gzip -t < got`,
	}, "NODE="+node.URL, "OLD="+old)
}

func TestImportAndCheckReadStreams(t *testing.T) {
	p := start(t, "--data-dir", shortDir(t), "--shards", "1")
	p.waitReady(t)
	runScripts(t, map[string]string{
		"pipe": `gzip < $FILE | sqsd import --again --force - > out; grep -q '21 new messages' out; test "$(ls | xargs)" = 'out stdout'`,
		"no temporary directory": `cat $FILE | TMPDIR=absent sqsd import --again --force - > out; grep -q '21 new messages' out
			ls $SQSD_DATA_DIR > files; fails grep import files`,
		"nowhere to buffer":    `TMPDIR=absent fails sqsd import --data-dir absent - < <(cat $FILE) 2> error; grep -q 'set TMPDIR' error`,
		"redirection":          `sqsd import --again --force - < $FILE > out; grep -q '21 new messages' out`,
		"process substitution": `sqsd import --again --force <(cat $FILE) > out; grep -q '21 new messages' out`,
		"truncated":            `head -n -1 $FILE | fails sqsd import --again - 2> error; grep -q 'nothing was imported' error`,
		"terminal":             `fails sqsd import - < /dev/ptmx 2> error; grep -q 'is a terminal' error`,
		"check":                `cat $FILE | same -; same <(cat $FILE); head -n -1 $FILE | fails sqsd check -`,
	}, "FILE="+savedQueues(t), "SQSD_DATA_DIR="+p.dir)
	wantCounters(t, p.client(), new("jobs"), 80, 0)
}

func TestSignalInterruptsExportBlockedOnNamedPipe(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out strings.Builder
	if code := cli.Run(ctx, []string{"export", t.TempDir(), pipe}, &out, &out); code == exitOK ||
		!strings.Contains(out.String(), "interrupted") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
