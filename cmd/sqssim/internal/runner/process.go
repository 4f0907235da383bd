package runner

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"sqsd/cmd/internal/system"
)

const (
	// RunLimit is the wall time after which a run counts as hung.
	RunLimit = 5 * time.Minute
	// keptStderr is how many bytes of a crashed worker's standard error are kept.
	keptStderr = 2000
	// dumpLimit is how long a hung worker may take to dump its stacks.
	dumpLimit = 10 * time.Second
)

// The errors of a run that did not finish.
var (
	ErrHung = errors.New("hung")
	ErrDied = errors.New("the worker process died")
)

// worker is a worker process as its parent sees it.
type worker struct {
	command *exec.Cmd
	jobs    *json.Encoder
	in      io.Closer
	results *bufio.Reader
	stderr  stderrHead
}

// RuntimeSettings returns the environment variables that configure a worker's Go runtime.
func RuntimeSettings(other bool) []string {
	if other {
		return []string{"GOMAXPROCS=4", "GOGC=25"}
	}
	return []string{"GOMAXPROCS=1", "GOGC=600"}
}

// Self returns the path under which to start this binary again. It omits the extension that the file has on Windows, because the name
// selects the active mutant.
func Self() (string, error) {
	path, err := os.Executable()
	return strings.TrimSuffix(path, system.ExeSuffix), err
}

// startWorker starts program as a worker process.
func startWorker(program string, env []string) (*worker, error) {
	w := &worker{command: exec.Command(program, WorkerCommand)}
	w.command.Stderr = &w.stderr
	w.command.Env = append(os.Environ(), env...)

	in, err := w.command.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := w.command.StdoutPipe()
	if err != nil {
		return nil, err
	}

	w.in = in
	w.jobs = json.NewEncoder(in)
	w.results = bufio.NewReaderSize(out, 1<<20)
	return w, w.command.Start()
}

// do runs a job. After an error, which is ErrHung or ErrDied with the beginning of standard error, the worker can only be
// stopped.
func (w *worker) do(j Job) (r Result, err error) {
	limit := cmp.Or(j.Limit, RunLimit)
	over := time.AfterFunc(limit, func() {
		_ = w.command.Process.Signal(syscall.SIGQUIT) // the runtime dumps all stacks and exits
	})
	kill := time.AfterFunc(limit+dumpLimit, func() { _ = w.command.Process.Kill() })
	defer kill.Stop()

	if err = w.jobs.Encode(j); err == nil {
		var line []byte
		if line, err = w.results.ReadBytes('\n'); err == nil && over.Stop() {
			return r, json.Unmarshal(line, &r)
		}
	}

	hung := err == nil || !over.Stop()
	_ = w.in.Close()
	how := w.command.Wait()
	if hung {
		return r, fmt.Errorf("%w: no result after %v%s", ErrHung, limit, w.stderr.quote())
	}
	return r, fmt.Errorf("%w: %v%s", ErrDied, how, w.stderr.quote())
}

// stop ends the process.
func (w *worker) stop() {
	_ = w.in.Close() // the worker exits at the end of its input
	_ = w.command.Wait()
}

// stderrHead keeps the beginning of its input, where a crashing Go program prints the cause.
type stderrHead struct{ text []byte }

func (t *stderrHead) Write(p []byte) (int, error) {
	t.text = append(t.text, p[:min(len(p), keptStderr-len(t.text))]...)
	return len(p), nil
}

// quote returns the text, indented, as a suffix for an error message.
func (t *stderrHead) quote() string {
	text := strings.TrimSpace(string(t.text))
	if text == "" {
		return ""
	}
	return "\n       " + strings.ReplaceAll(text, "\n", "\n       ")
}
