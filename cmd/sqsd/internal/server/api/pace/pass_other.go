//go:build !unix

package pace

import "runtime"

// newPass returns a function that yields only to runnable goroutines, because the poller does not watch pipes here.
func newPass() func() { return runtime.Gosched }
