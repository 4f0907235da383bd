//go:build unix

package systemd

import (
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// Ready lets "systemctl start" end.
func Ready() error { return notify("READY=1", nil) }

// KeepsPorts says whether the manager keeps ports. A process must not take the place of this one without it then: the port is in use.
func KeepsPorts() bool { return os.Getenv("FDSTORE") != "" }

// Keep gives a port to the manager, for the next process that listens at the same address.
func Keep(address string, port net.Listener) error {
	tcp, ok := port.(*net.TCPListener)
	if !ok || !KeepsPorts() {
		return nil
	}
	// Not tcp.File().Fd(): that puts the socket into blocking mode, and Close cannot interrupt a blocked accept(2).
	raw, err := tcp.SyscallConn()
	if err != nil {
		return err
	}
	var sendErr error
	err = raw.Control(func(fd uintptr) { sendErr = notify("FDSTORE=1\nFDNAME="+nameOf(address), syscall.UnixRights(int(fd))) })
	return errors.Join(err, sendErr)
}

// firstPort is the file descriptor of the first port that the manager passes on.
const firstPort = 3

// Kept returns the port at an address that an earlier process has given to the manager, or nil. It closes all others.
func Kept(address string) net.Listener {
	if os.Getenv("LISTEN_PID") != strconv.Itoa(os.Getpid()) {
		return nil
	}
	var kept net.Listener
	for i, name := range strings.Split(os.Getenv("LISTEN_FDNAMES"), ":") {
		syscall.CloseOnExec(firstPort + i)
		file := os.NewFile(uintptr(firstPort+i), name)
		if name == nameOf(address) && kept == nil {
			kept, _ = net.FileListener(file) // sets non-blocking mode, however the previous process left the socket
		} else {
			_ = notify("FDSTOREREMOVE=1\nFDNAME="+name, nil)
		}
		file.Close()
	}
	os.Unsetenv("LISTEN_PID")
	return kept
}

// nameOf is a name for an address without the characters that the manager does not allow.
func nameOf(address string) string { return "listen-" + strings.ReplaceAll(address, ":", "_") }

// notify sends a state to systemd. rights is a control message with file descriptors, or nil.
func notify(state string, rights []byte) error {
	name := os.Getenv("NOTIFY_SOCKET")
	if name == "" {
		return nil
	}
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{}) // package net sends no files over one that is connected
	if err != nil {
		return err
	}
	defer conn.Close()
	_, _, err = conn.WriteMsgUnix([]byte(state), rights, &net.UnixAddr{Name: name, Net: "unixgram"})
	return err
}
