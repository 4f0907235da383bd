package jepsen

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
)

// sandboxVariable is set in a process that has namespaces of its own.
const sandboxVariable = "SQSD_JEPSEN_SANDBOX"

// Sandboxed runs this program once more, with the same arguments, in namespaces of its own for networks, mounts and processes. Whatever is
// made there is gone when it ends, however it ends. In that process Sandboxed returns true at once. A machine that does not allow it is an
// error.
func Sandboxed(out io.Writer) (inside bool, err error) {
	if os.Getenv(sandboxVariable) != "" {
		return true, run("mount --make-rprivate /", "mount --make-rshared /", // hosts see what is mounted and unmounted later
			"mount -t proc proc /proc", "mount -t tmpfs tmpfs /run", "ip link set lo up")
	}
	program, err := os.Executable()
	if err != nil {
		return false, err
	}
	again := exec.Command(program, os.Args[1:]...)
	again.Env = append(os.Environ(), sandboxVariable+"=1")
	again.Stdout, again.Stderr = out, out
	again.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL,
	}
	if os.Getuid() != 0 { // the user is root in there
		again.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		again.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		again.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	runtime.LockOSThread() // the death of this thread counts as that of the parent
	defer runtime.UnlockOSThread()
	err = again.Run()
	if _, ran := errors.AsType[*exec.ExitError](err); err != nil && !ran {
		return false, fmt.Errorf("cannot create namespaces: %w", err)
	}
	return false, err
}

// run runs commands, whose words have no spaces, until one fails.
func run(commands ...string) error {
	for _, c := range commands {
		words := strings.Fields(c)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", c, err, out)
		}
	}
	return nil
}
