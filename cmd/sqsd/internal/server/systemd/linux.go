//go:build linux

package systemd

import (
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// told is what this process has told systemd.
var told struct {
	sync.Mutex
	status, ready bool
	listener      string // its name in the store
}

// NotifyStarting shows why startup is not complete. It also keeps a unit's TimeoutStartSec from expiring within the next minute.
func NotifyStarting(status string) error {
	told.Lock()
	defer told.Unlock()
	told.status = true
	return notify("STATUS="+status+"\nEXTEND_TIMEOUT_USEC=60000000", nil)
}

// NotifyReady tells systemd that startup is complete, which lets "systemctl start" return.
func NotifyReady() error {
	told.Lock()
	defer told.Unlock()
	told.ready = true
	if told.status {
		return notify("READY=1\nSTATUS=", nil)
	}
	return notify("READY=1", nil)
}

// NotifyStopping tells systemd that a shutdown has begun, and keeps a unit's TimeoutStopSec from expiring within the given time.
func NotifyStopping(within time.Duration) error {
	return notify("STOPPING=1\nEXTEND_TIMEOUT_USEC="+strconv.FormatInt(within.Microseconds(), 10), nil)
}

// releasedVariable tells a re-executed process that systemd is still closing its listener.
const releasedVariable = "_SQSD_LISTENER_RELEASED"

// PrepareExec reports whether the process should restart by re-executing itself. If systemd stores the listener, an exit is better, because
// the port stays open. But an exit during startup fails "systemctl start", so then PrepareExec releases the port.
func PrepareExec() bool {
	told.Lock()
	defer told.Unlock()
	return !HasFDStore() || (!told.ready && removeStored(told.listener) && os.Setenv(releasedVariable, "1") == nil)
}

func removeStored(name string) bool { return notify("FDSTOREREMOVE=1\nFDNAME="+name, nil) == nil }

// HasFDStore reports whether systemd stores this service's listener.
func HasFDStore() bool { return os.Getenv("FDSTORE") != "" }

// StoreListener puts a listener into systemd's store, for the next process that listens on the same address.
func StoreListener(address string, port net.Listener) error {
	tcp, ok := port.(*net.TCPListener)
	if !ok || !HasFDStore() {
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

// firstPort is the first file descriptor that systemd passes (SD_LISTEN_FDS_START).
const firstPort = 3

// StoredListener returns the listener that an earlier process stored for address, or nil. It removes all other listeners from the store,
// and reports whether there were any. systemd closes them asynchronously, so their ports stay in use for a moment.
func StoredListener(address string) (kept net.Listener, removed bool) {
	told.Lock()
	defer told.Unlock()
	told.listener = nameOf(address)
	if os.Getenv("LISTEN_PID") != strconv.Itoa(os.Getpid()) {
		return nil, os.Getenv(releasedVariable) != ""
	}

	for i, name := range strings.Split(os.Getenv("LISTEN_FDNAMES"), ":") {
		syscall.CloseOnExec(firstPort + i)
		file := os.NewFile(uintptr(firstPort+i), name)
		if name == nameOf(address) && kept == nil {
			kept, _ = net.FileListener(file) // sets non-blocking mode, however the previous process left the socket
		} else {
			removed = removeStored(name) || removed
		}
		file.Close()
	}
	os.Unsetenv("LISTEN_PID")
	return kept, removed
}

// nameOf returns the FDNAME for an address. systemd does not allow colons in it.
func nameOf(address string) string { return "listen-" + strings.ReplaceAll(address, ":", "_") }

// notifyTimeout limits the wait for space in the socket of a systemd that has stalled.
const notifyTimeout = time.Second

// notify sends a state to systemd. rights is a control message with file descriptors, or nil.
func notify(state string, rights []byte) error {
	name := os.Getenv("NOTIFY_SOCKET")
	if name == "" {
		return nil
	}

	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{}) // package net cannot pass descriptors over a connected socket
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetWriteDeadline(time.Now().Add(notifyTimeout)); err != nil {
		return err
	}
	_, _, err = conn.WriteMsgUnix([]byte(state), rights, &net.UnixAddr{Name: name, Net: "unixgram"})
	return err
}
