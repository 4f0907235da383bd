package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"sqsd/cmd/sqsbench/internal/volume"
	"sqsd/jepsen/harness"
)

const volumeNodes, defaultShards = 3, 8

// disks are the images of a cluster's volumes.
type disks struct {
	images []*os.File
	peers  []string // the addresses of the cluster that wrote the images; nil while they are blank
}

// volumeCluster is three servers, each with its own volume and memory limit.
type volumeCluster struct {
	volume.Cleanup
	*servers
	side    side
	peers   []string
	volumes []*volume.Volume
}

// blankDisks creates images in a directory, or in memory if dir is empty.
func (r *volumeRun) blankDisks(cleanup *volume.Cleanup, dir string) (d disks, err error) {
	for i := range volumeNodes {
		var path string
		if dir != "" {
			path = imagePath(dir, i)
		}

		image, err := volume.NewImage(path, (8+2*r.Backlog>>30)<<30)
		if err != nil {
			return d, err
		}
		cleanup.Defer(image.Close)
		d.images = append(d.images, image)
	}
	return d, nil
}

func imagePath(dir string, node int) string { return filepath.Join(dir, fmt.Sprint(node+1, ".img")) }

// startCluster starts a side's servers on volumes without limits. It formats blank disks, clones written ones, and creates its own if d is
// zero. The caller must close the cluster, also after an error.
func (r *volumeRun) startCluster(name string, s side, d disks) (c *volumeCluster, err error) {
	c = &volumeCluster{side: s, servers: &servers{started: time.Now(), output: filepath.Join(r.Out, name+"-"+shortName(s))}}
	if c.dir, err = os.MkdirTemp("", "sqsbench-"); err != nil {
		return c, err
	}
	c.Defer(func() error { return os.RemoveAll(c.dir) })

	if d.images == nil {
		if d, err = r.blankDisks(&c.Cleanup, ""); err != nil {
			return c, err
		}
	}

	layout, err := harness.NewCluster(c.dir, volumeNodes)
	if err != nil {
		return c, err
	}
	mount := volume.Format
	if d.peers != nil {
		mount = volume.Clone
		layout.Peers = d.peers
	}

	var groups []volume.Cgroup
	for i, image := range d.images {
		group, err1 := r.cgroups.New(&c.Cleanup, r.Memory)
		v, err2 := mount(layout.Dirs[i], image)
		c.Defer(v.Close)
		err3 := os.WriteFile(c.logPath(i), nil, 0o644) // an earlier run's terms would hide elections
		if err := errors.Join(err1, err2, err3); err != nil {
			return c, err
		}
		groups = append(groups, group)
		c.volumes = append(c.volumes, v)
		layout.Dirs[i] = c.dataDir(i)
	}

	c.peers = layout.Peers
	c.configure = func(node int, cmd *exec.Cmd) {
		groups[node].Confine(cmd)
		cmd.Env = append(os.Environ(), "SQSD_ADMIN_LISTEN=127.0.0.1:0")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // or Ctrl-C would look like a crash
	}
	c.Defer(c.stop)
	return c, r.launch(c.servers, s, layout)
}

func (c *volumeCluster) dataDir(node int) string { return filepath.Join(c.volumes[node].Dir, "data") }

// stop kills the servers, and reports those that had crashed, for example out of memory.
func (c *volumeCluster) stop() (err error) {
	c.limit(volume.Limits{})
	c.kill()
	for _, p := range c.processes {
		err = errors.Join(err, p.Err())
	}
	return err
}

func (c *volumeCluster) limit(limits volume.Limits) {
	for _, v := range c.volumes {
		v.Limit(limits)
	}
}

func (c *volumeCluster) evict() (err error) {
	for _, v := range c.volumes {
		err = errors.Join(err, v.Evict())
	}
	return err
}

// awaitSteady waits until every shard has its preferred leader and the binary's data format, so that no later election is routine.
func (r *volumeRun) awaitSteady(ctx context.Context, c *volumeCluster) error {
	if c.side.name == natsServer {
		return nil // natsload waits for its servers
	}

	version, err := harness.Output(cmp.Or(c.side.program, r.Sqsd), "--version")
	if err != nil {
		return err
	}
	format := regexp.MustCompile(`data format (\d+)`).FindSubmatch(version)
	if format == nil {
		return fmt.Errorf("the version %q names no data format", version)
	}

	if err := c.await(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, harness.WaitLimit)
	defer cancel()
	for shard := range defaultShards {
		preferred := c.endpoints[shard%volumeNodes]
		upgraded := regexp.MustCompile(fmt.Sprintf(`sqsd_shard_format\{shard="%d"\} %s\n`, shard, format[1]))
		if err := harness.Until(ctx, func() bool {
			if _, leads, _ := c.leadership(ctx, preferred); !slices.Contains(leads, shard) {
				return false
			}
			metrics, _ := c.get(ctx, preferred.JoinPath("metrics"))
			return upgraded.Match(metrics)
		}); err != nil {
			return fmt.Errorf("wait for %s to lead shard %d in format %s: %w", preferred, shard, format[1], err)
		}
	}

	c.rest(ctx)
	return nil
}

// term is a raft term in which a shard had a leader.
type term struct{ shard, number string }

var leaderLine = regexp.MustCompile(`is the leader for term (\d+).*shard\W+(\d+)`)

// terms reads the nodes' logs, because no metric counts elections.
func (c *volumeCluster) terms() (map[term]bool, error) {
	terms := map[term]bool{}
	for _, p := range c.processes {
		log, err := os.ReadFile(p.LogPath())
		if err != nil {
			return nil, err
		}
		for _, match := range leaderLine.FindAllStringSubmatch(string(log), -1) {
			terms[term{shard: match[2], number: match[1]}] = true
		}
	}

	if len(terms) == 0 && c.side.name != natsServer {
		return nil, fmt.Errorf("cannot count elections: no log line matches %q", leaderLine)
	}
	return terms, nil
}

// profile saves a CPU profile of a node.
func (c *volumeCluster) profile(ctx context.Context, node int, duration time.Duration) error {
	dial := func(context.Context, string, string) (net.Conn, error) {
		conn, err := net.Dial("unix", filepath.Join(c.dataDir(node), "admin.sock"))
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() })
		}
		return conn, err
	}

	admin := &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	profile, err := harness.Get(admin, fmt.Sprintf("http://localhost/debug/pprof/profile?seconds=%.0f", duration.Seconds()))
	if err != nil {
		return fmt.Errorf("profile node %d: %w", node+1, err)
	}
	return os.WriteFile(fmt.Sprintf("%s-%d.pprof", c.output, node+1), profile, 0o644)
}
