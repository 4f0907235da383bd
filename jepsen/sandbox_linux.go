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

// sandboxVariable is an environment variable that is set inside the sandbox.
const sandboxVariable = "SQSD_JEPSEN_SANDBOX"

// Sandboxed re-executes this binary with the same arguments in new network, mount and PID namespaces, which disappear however it exits. In
// that process Sandboxed returns true at once. It returns an error if the machine forbids the namespaces.
func Sandboxed(out io.Writer) (inside bool, err error) {
	if os.Getenv(sandboxVariable) != "" {
		return true, run("mount --make-rprivate /", "mount --make-rshared /", // propagates later mounts and unmounts to the hosts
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
	if os.Getuid() != 0 { // map the user to root in the sandbox
		again.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		again.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		again.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}

	runtime.LockOSThread() // Pdeathsig fires when this thread exits
	defer runtime.UnlockOSThread()
	err = again.Run()
	if _, ran := errors.AsType[*exec.ExitError](err); err != nil && !ran {
		return false, fmt.Errorf("cannot create namespaces: %w", err)
	}
	return false, err
}

// run runs commands until one fails. Arguments must not contain spaces.
func run(commands ...string) error {
	for _, c := range commands {
		words := strings.Fields(c)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", c, err, out)
		}
	}
	return nil
}
