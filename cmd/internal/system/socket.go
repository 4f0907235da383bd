package system

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// maxSocketAddress is 107 on Linux and Windows, and 103 on macOS.
const maxSocketAddress = len(syscall.RawSockaddrUnix{}.Path) - 1

// WithSocketAddress calls use with an address for the Unix socket at path, which may be of any length. The address is valid only during the
// call.
func WithSocketAddress(path string, use func(address string) error) error {
	if len(path) <= maxSocketAddress && !strings.HasPrefix(path, "@") { // that prefix would select the abstract namespace
		return use(path)
	}
	if _, err := os.Stat(filepath.Dir(path)); err != nil {
		return err
	}

	alias, release, err := aliasByDescriptor(filepath.Dir(path))
	if err != nil && !errors.Is(err, os.ErrPermission) {
		alias, release, err = aliasByLink(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("a socket's path is limited to %d bytes, and %s cannot be shortened: %w", maxSocketAddress, path, err)
	}
	defer release()

	err = use(filepath.Join(alias, filepath.Base(path)))
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		failed.Addr = &net.UnixAddr{Net: "unix", Name: path}
	}
	return err
}

// aliasByDescriptor returns a short path to a directory on Linux. It writes nothing, so it works in a read-only container.
func aliasByDescriptor(dir string) (alias string, release func() error, _ error) {
	const descriptors = "/proc/self/fd/"
	if _, err := os.Stat(descriptors); err != nil {
		return "", nil, err
	}
	f, err := os.Open(dir)
	if err != nil {
		return "", nil, err
	}
	return descriptors + strconv.Itoa(int(f.Fd())), f.Close, nil
}

// aliasByLink returns a symbolic link to a directory. The link is in a private directory, so that no other user can replace it.
func aliasByLink(dir string) (alias string, release func() error, _ error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", nil, err
	}
	private, err := os.MkdirTemp("", "sqsd")
	if err != nil {
		return "", nil, err
	}

	alias = filepath.Join(private, "d")
	if err := os.Symlink(dir, alias); err != nil {
		return "", nil, errors.Join(err, os.Remove(private))
	}
	return alias, func() error { return errors.Join(os.Remove(alias), os.Remove(private)) }, nil
}
