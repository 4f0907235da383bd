//go:build unix

package system

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Errors for an address that is in use and for a refused connection.
const (
	ErrInUse   = syscall.EADDRINUSE
	ErrRefused = syscall.ECONNREFUSED
)

// HasFileModes says whether a file's permission bits control the access to it.
const HasFileModes = true

// ExeSuffix ends the file name of a binary.
const ExeSuffix = ""

// MaxFiles returns this process's limit on open file descriptors, or 0 if it is unknown.
func MaxFiles() uint64 {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return 0
	}
	return uint64(files.Cur)
}

// CPUTime returns the user and system CPU time that this process has used.
func CPUTime() time.Duration {
	var used syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &used) != nil {
		return 0
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// ParentExit returns a channel that is closed soon after the current parent process exits, when this process gets another parent.
func ParentExit() <-chan struct{} {
	exited := make(chan struct{})
	parent := os.Getppid()
	go func() {
		for os.Getppid() == parent {
			time.Sleep(200 * time.Millisecond)
		}
		close(exited)
	}()
	return exited
}

func isTerminal(fd uintptr) bool {
	_, err := unix.IoctlGetWinsize(int(fd), unix.TIOCGWINSZ)
	return err == nil
}

// Owner returns the user and group of a file that [os.Stat] has described.
func Owner(info os.FileInfo) (uid, gid int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}
