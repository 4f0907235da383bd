//go:build !linux

package socket

import "syscall"

func hasHungUp(uintptr) bool { return false }

func awaitHangUp(syscall.RawConn) bool { return false }
