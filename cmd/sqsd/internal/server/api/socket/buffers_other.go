//go:build !linux && !darwin

package socket

func limitUnsent(uintptr, int) {}
func limitUnread(uintptr, int) {}
