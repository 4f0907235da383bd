package socket

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func hasHungUp(fd uintptr) bool {
	for {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		if err != unix.EINTR {
			return ready > 0
		}
	}
}

// awaitHangUp does not spin on unread input, because the runtime's poller is edge-triggered.
func awaitHangUp(raw syscall.RawConn) bool {
	return !errors.Is(raw.Read(hasHungUp), os.ErrDeadlineExceeded)
}
