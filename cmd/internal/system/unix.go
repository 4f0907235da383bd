//go:build unix

package system

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// What the system says of a port that another process has, and of one where nobody listens.
const (
	ErrInUse   = syscall.EADDRINUSE
	ErrRefused = syscall.ECONNREFUSED
)

// MaxFiles is how many files and connections this process may have open; 0 if that is not known.
func MaxFiles() uint64 {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return 0
	}
	return uint64(files.Cur)
}

// CPUTime is what this process has used of processors, for itself and for work that the system did for it.
func CPUTime() time.Duration {
	var used syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &used) != nil {
		return 0
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func isTerminal(fd uintptr) bool {
	_, err := unix.IoctlGetWinsize(int(fd), unix.TIOCGWINSZ)
	return err == nil
}
