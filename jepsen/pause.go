//go:build unix

package jepsen

import (
	"fmt"
	"os"
	"syscall"
)

// Pause stops the process from running (SIGSTOP) within a moment; its connections stay open.
func (p *Process) Pause() error { return p.signal(syscall.SIGSTOP) }

// Resume lets a paused process run on.
func (p *Process) Resume() error { return p.signal(syscall.SIGCONT) }

func (p *Process) signal(s os.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.shouldRun {
		return fmt.Errorf("signal %v: the process is not running", s)
	}
	return p.cmd.Process.Signal(s)
}
