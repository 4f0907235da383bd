package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"sqsd/jepsen/harness"
)

// child is a server in its own process, so that it can receive signals or run another binary.
type child struct {
	process
	*harness.Process
	args []string
}

// startChild starts this version and waits until it serves.
func startChild(t *testing.T, args ...string) *child {
	t.Helper()
	return startProgram(t, os.Args[0], args...)
}

// startProgram is startChild for any sqsd binary.
func startProgram(t *testing.T, program string, args ...string) *child {
	t.Helper()
	c := spawn(t, program, onAnyPort(args), nil)
	if !c.waitServing(t) {
		t.Fatalf("sqsd exited with %v: %s", c.end(t), c.stderr)
	}
	return c
}

// launch is startChild without the wait.
func launch(t *testing.T, args ...string) *child {
	t.Helper()
	return spawn(t, os.Args[0], onAnyPort(args), nil)
}

// spawn runs a program until the test ends. The program inherits files from descriptor 3 onwards.
func spawn(t *testing.T, program string, args []string, files []*os.File, env ...string) *child {
	t.Helper()
	c := &child{process{dir: dataDir(args), stdout: newOutput(), stderr: newOutput()}, harness.NewProcess(program, args, os.DevNull), args}
	c.Configure = func(cmd *exec.Cmd) {
		cmd.Env = append(append(os.Environ(), asServer+"="+thisVersion), env...)
		cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = c.stdout, c.stderr, files
	}
	must(t, c.Start())
	t.Cleanup(func() {
		if t.Failed() {
			c.saveDiagnostics(t)
		}
		_ = c.Kill()
		if _, report, found := strings.Cut(c.stderr.String(), "WARNING: DATA RACE"); found {
			t.Errorf("data race in sqsd %s:%s", strings.Join(args, " "), report)
		}
	})
	return c
}

// saveDiagnostics ends the process, and writes its log and goroutines to a file that outlasts the test: a rare failure may not recur.
func (c *child) saveDiagnostics(t *testing.T) {
	_, _ = c.Stop(syscall.SIGQUIT)
	file, err := os.CreateTemp("", "sqsd-failed-*.log")
	must(t, err)
	defer file.Close()
	fmt.Fprintf(file, "%s: sqsd %s\n%s", t.Name(), strings.Join(c.args, " "), c.stderr)
	t.Log("log and goroutines:", file.Name())
}

// waitServing waits until the server prints its endpoint. It returns false if the server exits first.
func (c *child) waitServing(t *testing.T) bool {
	t.Helper()
	for deadline := time.After(waitLimit); !c.readEndpoint(); {
		select {
		case <-c.stdout.printed:
		case <-c.Exited():
			return c.readEndpoint()
		case <-deadline:
			c.end(t, syscall.SIGQUIT) // prints its goroutines
			t.Fatalf("sqsd did not start: %s", c.stderr)
		}
	}
	return true
}

// end sends signals and waits until the process exits.
func (c *child) end(t *testing.T, signals ...os.Signal) *os.ProcessState {
	t.Helper()
	state, err := c.Stop(signals...)
	if err != nil {
		t.Fatalf("%v (%v): %s", err, state, c.stderr)
	}
	return state
}

// wantStop stops the process with a signal, and fails if it had already exited.
func (c *child) wantStop(t *testing.T) {
	t.Helper()
	if state := c.end(t, syscall.SIGTERM); state.ExitCode() != exitOK {
		t.Fatalf("the process ended with %v: %s", state, c.stderr)
	}
}
