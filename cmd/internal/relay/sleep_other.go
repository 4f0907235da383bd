//go:build !linux

package relay

import "time"

// sleeper uses the timers of the Go runtime.
type sleeper struct{}

func newSleeper() sleeper { return sleeper{} }

func (sleeper) sleep(d time.Duration) { time.Sleep(d) }

func (sleeper) close() {}
