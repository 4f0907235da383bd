package jepsen

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
)

// Process is one sqsd process, which can be killed and started again with the same arguments.
type Process struct {
	binary  string
	args    []string
	logPath string

	mu            sync.Mutex
	cmd           *exec.Cmd
	exited        chan struct{} // closed when cmd has ended
	shouldRun     bool          // the process is meant to run
	unexpectedEnd error         // it ended although it was meant to run
}

// NewProcess prepares a process; its output is appended to the file logPath.
func NewProcess(binary string, args []string, logPath string) *Process {
	return &Process{binary: binary, args: args, logPath: logPath}
}

// SetCommand has the next start run another program, or the same one with other arguments.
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
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	p.cmd, p.exited, p.shouldRun = cmd, exited, true
	go func() {
		cmd.Wait() // what it says is in ProcessState too
		p.mu.Lock()
		if p.shouldRun && p.cmd == cmd {
			p.unexpectedEnd = fmt.Errorf("process exited unexpectedly: %v; its log is %s", cmd.ProcessState, p.logPath)
		}
		p.mu.Unlock()
		close(exited)
	}()
	return nil
}

// Kill ends the process as kill -9 does and returns when it is gone. It does nothing if the process is not running.
func (p *Process) Kill() error {
	p.mu.Lock()
	if !p.shouldRun {
		p.mu.Unlock()
		return nil
	}
	p.shouldRun = false
	cmd, exited := p.cmd, p.exited
	p.mu.Unlock()
	err := cmd.Process.Kill()
	<-exited
	if err == os.ErrProcessDone {
		return nil
	}
	return err
}

// Err is set if the process has ended without Kill.
func (p *Process) Err() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.unexpectedEnd
}
