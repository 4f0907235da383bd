//go:build unix

package harness

import "syscall"

// Pause suspends the process with SIGSTOP. Its connections stay open.
func (p *Process) Pause() error { return p.Signal(syscall.SIGSTOP) }

// Resume continues a paused process.
func (p *Process) Resume() error { return p.Signal(syscall.SIGCONT) }
