// Package suite runs the benchmark suite. For each workload it starts sqsd and its baselines, compares them through package load, and
// writes the results to files or to the table in docs/reference/performance.md. [RunOnVolumes] runs the same servers on emulated cloud
// volumes.
//
// # The benchmark on volumes
//
// It needs an idle Linux machine with about 16 GB of memory, FUSE, loop devices, mkfs.ext4 and fstrim. The make target uses sudo unless you
// are root, and systemd-run with cgroup v2. It has been tested only with cgroup v1. VOLUMES=-h lists the options:
//
//	make bench-volumes VOLUMES='-rows fifo,loop -volumes fast'
//
// The benchmark removes its loop devices, mounts and cgroups, also after a failure or Ctrl-C. After a SIGKILL, stop the servers, and remove
// the mounts and cgroups that have "sqsbench-" in their paths.
//
// Every round starts new servers, and applies the volumes' limits once the cluster is steady. A backlog is filled once, without limits.
// Each round gets a copy-on-write clone of those volumes and an empty page cache, so all rounds and binaries read the same data. A round
// has no warm-up for a drain, and ends early if the backlog is empty, so "-duration 1h" measures whole drains. The binary of -base fills
// the backlogs, so omit that flag to measure a change in how data is written. Messages in the volumes of -keep still expire.
//
// The rows that are not compared with NATS have light neighbour queues. In the loaded shard, one gets 21 sends and one 12 loops per second.
// One in each of two other shards gets 3 sends. Two rows are not in the manual. In "expiry", the FIFO backlog's retention period drops to a
// minute, and the rate is that of one client's loop on another queue. "restart" times the start of the standard backlog's leader.
//
// The output starts with the IOPS and latency that direct reads achieve. Lines that start with "=" have a row's medians, and its speed
// relative to each baseline: median (minimum – maximum). Each round reports:
//
//	elections         new terms with a leader in any shard, including leadership transfers
//	failed requests   of all clients, which never retry
//	unknown outcomes  failed requests that may have taken effect, including timeouts and broken connections
//	neighbours        the latency of sends and of the loop's receives in the same shard, and of sends in shards 1 and 2
//	by node           requests to each node's device; node 1 leads the loaded shard
//	emulators         the mean time by which their responses were late, and the CPU use of all three
//
// The exit code is 1 if a round cannot finish, or if the tested binary has an unknown outcome, or an election outside "restart".
package suite
