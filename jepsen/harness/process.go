package harness

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"
)

// Process is a server process that can be stopped and restarted. Its methods are safe for concurrent use.
type Process struct {
	// Configure, if set, adjusts the command before each start.
	Configure func(*exec.Cmd)

	logPath string

	mu        sync.Mutex
	binary    string
	args      []string
	cmd       *exec.Cmd     // of the latest start
	exited    chan struct{} // closed when cmd has exited
	shouldRun bool          // true from Start until Stop
	crash     error
}

// NewProcess prepares a process that appends its output to the file logPath.
func NewProcess(binary string, args []string, logPath string) *Process {
	return &Process{binary: binary, args: args, logPath: logPath}
}

// SetCommand changes the binary and the arguments of the next start.
func (p *Process) SetCommand(binary string, args []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.binary, p.args = binary, args
}

// Start starts the process, which must not be running.
func (p *Process) Start() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shouldRun {
		return fmt.Errorf("%s is already running", p.binary)
	}

	log, err := os.OpenFile(p.logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()

	cmd := exec.Command(p.binary, p.args...)
	exited := make(chan struct{})
	cmd.Stdout, cmd.Stderr = log, log
	if p.Configure != nil {
		p.Configure(cmd)
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	p.cmd = cmd
	p.exited = exited
	p.shouldRun = true
	go func() {
		defer close(exited)
		_ = cmd.Wait() // ProcessState has the outcome
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.shouldRun && p.cmd == cmd {
			text, _ := os.ReadFile(p.logPath)
			tail := bytes.TrimSpace(text[max(0, len(text)-1000):])
			p.crash = fmt.Errorf("%s exited unexpectedly: %v: %s (full log: %s)", cmd.Path, cmd.ProcessState, tail, p.logPath)
		}
	}()
	return nil
}

// Signal sends a signal to the running process.
func (p *Process) Signal(s os.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.shouldRun {
		return fmt.Errorf("signal %v: the process is not running", s)
	}
	return p.cmd.Process.Signal(s)
}

// Stop sends the signals, if any, and waits for the process to exit. It kills a process that outlasts [WaitLimit]. The error is
// [os.ErrProcessDone] if there was no process to signal.
func (p *Process) Stop(signals ...os.Signal) (state *os.ProcessState, err error) {
	p.mu.Lock()
	cmd, exited := p.cmd, p.exited
	p.shouldRun = false
	p.mu.Unlock()

	if cmd == nil {
		return nil, os.ErrProcessDone
	}
	for _, s := range signals {
		err = errors.Join(err, cmd.Process.Signal(s))
	}

	defer time.AfterFunc(WaitLimit, func() { _ = cmd.Process.Kill() }).Stop()
	<-exited
	return cmd.ProcessState, err
}

// Kill stops the process with SIGKILL. It does nothing if the process is not running.
func (p *Process) Kill() error {
	if _, err := p.Stop(os.Kill); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// Exited returns a channel that is closed when the latest start has exited.
func (p *Process) Exited() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.exited
}

// Err returns an error if the process has ever exited without Stop or Kill.
func (p *Process) Err() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.crash
}

// PID returns the process ID of the latest start.
func (p *Process) PID() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cmd.Process.Pid
}

// LogPath returns the file that has the output of all starts.
func (p *Process) LogPath() string { return p.logPath }
