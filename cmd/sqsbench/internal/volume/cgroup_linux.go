package volume

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// Cgroups creates memory cgroups as children of this process's own, so that every outer limit still applies.
type Cgroups struct {
	Cleanup
	own  string
	isV1 bool
}

// OpenCgroups prepares the process's cgroup for children. The caller must close the result, also after an error.
func OpenCgroups() (*Cgroups, error) {
	c := &Cgroups{}
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return c, err
	}

	if v1 := regexp.MustCompile(`(?m)^\d+:memory:(.*)`).FindSubmatch(groups); v1 != nil {
		c.own = "/sys/fs/cgroup/memory" + string(v1[1])
		c.isV1 = true
		return c, nil
	}

	v2 := regexp.MustCompile(`(?m)^0::(.*)`).FindSubmatch(groups)
	if v2 == nil {
		return c, errors.New("/proc/self/cgroup lists no memory cgroup")
	}
	c.own = "/sys/fs/cgroup" + string(v2[1])
	if err := c.enableController(); err != nil {
		return c, fmt.Errorf("%w; cgroup v2 needs a group without other processes: use systemd-run --scope -p Delegate=yes", err)
	}
	return c, nil
}

// enableController first moves this process to a child, because cgroup v2 only limits the children of a group without processes.
func (c *Cgroups) enableController() error {
	const controllers = "cgroup.subtree_control"
	enabled, err := os.ReadFile(filepath.Join(c.own, controllers))
	if err != nil || strings.Contains(string(enabled), "memory") {
		return err
	}

	child, err := c.addChild(&c.Cleanup)
	if err != nil {
		return err
	}
	if err := set(child, "cgroup.procs", os.Getpid()); err != nil {
		return err
	}
	c.Defer(func() error { return set(c.own, "cgroup.procs", os.Getpid()) })

	if err := set(c.own, controllers, "+memory"); err != nil {
		return err
	}
	c.Defer(func() error { return set(c.own, controllers, "-memory") })
	return nil
}

func (c *Cgroups) addChild(cleanup *Cleanup) (string, error) {
	dir, err := os.MkdirTemp(c.own, "sqsbench-")
	if err == nil {
		cleanup.Defer(release(dir, func() error { return os.Remove(dir) }))
	}
	return dir, err
}

// Cgroup is the directory of a memory cgroup.
type Cgroup string

// New creates a cgroup that cleanup removes. Its limit includes the page cache, and it does not swap.
func (c *Cgroups) New(cleanup *Cleanup, bytes int64) (Cgroup, error) {
	dir, err := c.addChild(cleanup)
	if err != nil {
		return "", err
	}

	limit, swap := "memory.max", "memory.swap.max"
	if c.isV1 {
		limit, swap = "memory.limit_in_bytes", "memory.swappiness"
	}
	_ = set(dir, swap, 0) // a kernel without swap lacks the setting
	return Cgroup(dir), set(dir, limit, bytes)
}

// Confine makes a command enter the cgroup before its program starts, because sqsd reads its memory limit only then.
func (g Cgroup) Confine(cmd *exec.Cmd) {
	cmd.Args = append([]string{"sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, string(g), cmd.Path}, cmd.Args[1:]...)
	cmd.Path = "/bin/sh"
}
