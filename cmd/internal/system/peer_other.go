//go:build !linux

package system

import "net"

// PeerUser returns the OS user that opened a connection, if the system reports it.
func PeerUser(*net.UnixConn) (uid int, known bool) { return 0, false }
