package admin

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"sqsd/cmd/internal/system"
	"sqsd/cmd/sqsd/internal/server/datadir"
)

// Socket returns the path of the admin socket in a data directory. The socket serves the whole admin API without credentials, and only
// the node's OS user and root can open it.
func Socket(dir string) string { return filepath.Join(dir, datadir.SocketName) }

// ListenAtSocket creates the admin socket, replacing a stale one.
func ListenAtSocket(dir string) (net.Listener, error) {
	name := Socket(dir)
	// This process holds the data directory's lock, so an existing socket is stale.
	if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	var l *net.UnixListener
	err := system.WithSocketAddress(name, func(address string) (err error) {
		l, err = net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: address})
		return err
	})
	if err != nil {
		return nil, err
	}

	l.SetUnlinkOnClose(false) // the address may lead elsewhere by then
	socket := &socketListener{l, sync.OnceFunc(func() { os.Remove(name) })}
	if err := os.Chmod(name, 0o600); err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	return socket, nil
}

// DialSocket connects to the admin socket in a data directory.
func DialSocket(ctx context.Context, dir string) (conn net.Conn, err error) {
	err = system.WithSocketAddress(Socket(dir), func(address string) error {
		conn, err = new(net.Dialer).DialContext(ctx, "unix", address)
		return err
	})
	return conn, err
}

// socketListener gives each connection the caller's OS user as its remote address, which audit lines show.
type socketListener struct {
	*net.UnixListener
	unlink func()
}

func (l *socketListener) Close() error {
	l.unlink()
	return l.UnixListener.Close()
}

func (l *socketListener) Accept() (net.Conn, error) {
	conn, err := l.AcceptUnix()
	if err != nil {
		return nil, err
	}

	caller := datadir.SocketName
	if uid, known := system.PeerUser(conn); known {
		caller = "uid:" + strconv.Itoa(uid)
	}
	return socketConn{conn, &net.UnixAddr{Net: "unix", Name: caller}}, nil
}

type socketConn struct {
	*net.UnixConn
	caller net.Addr
}

func (c socketConn) RemoteAddr() net.Addr { return c.caller }
