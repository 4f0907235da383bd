//go:build windows

package system

import (
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// What the system says of a port that another process has, and of one where nobody listens. Package syscall has the names of Unix for it,
// which no error of Windows is.
const (
	ErrInUse   = windows.WSAEADDRINUSE
	ErrRefused = windows.WSAECONNREFUSED
)

// MaxFiles is 0: only memory bounds how many files and connections a process has.
func MaxFiles() uint64 { return 0 }

// CPUTime is what this process has used of processors, for itself and for work that the system did for it.
func CPUTime() time.Duration {
	var created, exited, kernel, user syscall.Filetime
	self, err := syscall.GetCurrentProcess()
	if err != nil || syscall.GetProcessTimes(self, &created, &exited, &kernel, &user) != nil {
		return 0
	}
	const tick = 100 * time.Nanosecond
	return tick * time.Duration(int64(kernel.HighDateTime)<<32+int64(kernel.LowDateTime)+int64(user.HighDateTime)<<32+int64(user.LowDateTime))
}

func isTerminal(fd uintptr) bool {
	var mode uint32
	return windows.GetConsoleMode(windows.Handle(fd), &mode) == nil
}
