package system

import "syscall"

// IsTerminal reports whether a reader or writer is a terminal. Other character devices, such as /dev/null, are not.
func IsTerminal(stream any) (is bool) {
	if file, ok := stream.(syscall.Conn); ok {
		if raw, err := file.SyscallConn(); err == nil {
			raw.Control(func(fd uintptr) { is = isTerminal(fd) })
		}
	}
	return is
}
