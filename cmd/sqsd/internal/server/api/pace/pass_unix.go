//go:build unix

package pace

import (
	"os"
	"runtime"
	"sync"
	"syscall"
)

// newPass returns a function that makes a pipe readable and waits for the poller to report that. The pipe is opened at the first call, and
// closed by the garbage collector.
func newPass() func() {
	pipe := sync.OnceValues(func() (r, w *os.File) {
		r, w, _ = os.Pipe() // on an error, SyscallConn fails too
		return r, w
	})

	return func() {
		r, w := pipe()
		raw, err := r.SyscallConn()
		if err != nil {
			runtime.Gosched()
			return
		}

		b := []byte{0}
		written := false
		_ = raw.Read(func(fd uintptr) (done bool) {
			if written {
				_, _ = syscall.Read(int(fd), b)
				return true
			}
			_, err := w.Write(b)
			written = true
			return err != nil
		})
	}
}
