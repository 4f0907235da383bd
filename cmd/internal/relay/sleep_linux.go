package relay

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// sleeper waits on a timerfd. On Linux the Go runtime rounds the timers of an idle process up to a whole millisecond, which would add up to
// a millisecond to each delay, depending on the traffic.
type sleeper struct {
	fd    int
	timer *os.File // nil if the system provides none
}

func newSleeper() sleeper {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return sleeper{}
	}
	return sleeper{fd, os.NewFile(uintptr(fd), "timerfd")}
}

func (s sleeper) sleep(d time.Duration) {
	if d <= 0 {
		return // a zero value would disarm the timer
	}
	if s.timer != nil && unix.TimerfdSettime(s.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil) == nil {
		var expirations [8]byte
		if _, err := s.timer.Read(expirations[:]); err == nil {
			return
		}
	}
	time.Sleep(d)
}

func (s sleeper) close() { s.timer.Close() }
