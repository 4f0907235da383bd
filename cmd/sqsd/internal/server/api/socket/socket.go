// Package socket has the TCP operations that flow control needs beyond net.Conn. Each does nothing where the operating system or the
// type of the connection lacks support.
package socket

import (
	"net"
	"syscall"
)

// ResetOnClose makes Close discard unsent data, which the kernel would otherwise keep for as long as the peer does not read.
func ResetOnClose(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only if the connection is closed
	}
}

// LimitUnsent makes writes block while the kernel holds the given amount of unsent data, so that they follow the pace of the reader. Data
// in flight does not count, and so the limit does not reduce the throughput of a long link.
func LimitUnsent(conn net.Conn, bytes int) {
	if raw := rawConn(conn); raw != nil {
		_ = raw.Control(func(fd uintptr) { limitUnsent(fd, bytes) })
	}
}

// LimitUnread fixes the size of the kernel's receive buffer for a listener's future connections, and Linux doubles it for its overhead.
// The buffer would otherwise grow to megabytes. A size that is set after the handshake may not raise the window; see tcp(7).
func LimitUnread(l net.Listener, bytes int) {
	if tcp, ok := l.(*net.TCPListener); ok {
		raw, _ := tcp.SyscallConn() // fails only for a nil listener
		_ = raw.Control(func(fd uintptr) { limitUnread(fd, bytes) })
	}
}

// HasHungUp reports whether the peer has closed or reset the connection, even if input is still unread.
func HasHungUp(conn net.Conn) (yes bool) {
	if raw := rawConn(conn); raw != nil {
		_ = raw.Control(func(fd uintptr) { yes = hasHungUp(fd) })
	}
	return yes
}

// AwaitHangUp blocks like a read, but consumes no input. It returns true once either side has closed the connection, and false at the read
// deadline. A peer's close is not visible while its data waits for space in the receive buffer.
func AwaitHangUp(conn net.Conn) bool {
	raw := rawConn(conn)
	return raw != nil && awaitHangUp(raw)
}

func rawConn(conn net.Conn) (raw syscall.RawConn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		raw, _ = tcp.SyscallConn()
	}
	return raw
}
