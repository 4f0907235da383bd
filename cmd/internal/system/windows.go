//go:build windows

package system

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// Errors for an address that is in use and for a refused connection. The Unix names in package syscall match no Windows error.
const (
	ErrInUse   = windows.WSAEADDRINUSE
	ErrRefused = windows.WSAECONNREFUSED
)

// HasFileModes is false: Windows has access control lists, and Go reports mode 0666 for every writable file.
const HasFileModes = false

// ExeSuffix ends the file name of a binary.
const ExeSuffix = ".exe"

// MaxFiles returns 0: on Windows only memory limits the open files and connections.
func MaxFiles() uint64 { return 0 }

// CPUTime returns the user and kernel CPU time that this process has used.
func CPUTime() time.Duration {
	var created, exited, kernel, user syscall.Filetime
	self, err := syscall.GetCurrentProcess()
	if err != nil || syscall.GetProcessTimes(self, &created, &exited, &kernel, &user) != nil {
		return 0
	}
	const tick = 100 * time.Nanosecond
	return tick * time.Duration(int64(kernel.HighDateTime)<<32+int64(kernel.LowDateTime)+int64(user.HighDateTime)<<32+int64(user.LowDateTime))
}

// ParentExit returns a channel that is closed when the parent process has exited.
func ParentExit() <-chan struct{} {
	exited := make(chan struct{})
	parent, err := windows.OpenProcess(windows.SYNCHRONIZE, false, uint32(windows.Getppid()))
	go func() {
		if err == nil { // otherwise the parent is already gone
			windows.WaitForSingleObject(parent, windows.INFINITE)
			windows.CloseHandle(parent)
		}
		close(exited)
	}()
	return exited
}

func isTerminal(fd uintptr) bool {
	var mode uint32
	return windows.GetConsoleMode(windows.Handle(fd), &mode) == nil
}

// Owner returns -1 for both, because Windows has no numeric owners.
func Owner(os.FileInfo) (uid, gid int) { return -1, -1 }
