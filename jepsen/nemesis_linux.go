package jepsen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"sqsd/model"
)

// Nemesis injects faults drawn from a seed into a cluster of hosts. Faults of one kind are sequential, and different kinds overlap.
type Nemesis struct {
	Hosts   []*Host
	Network *Network
	// Upgrade, if not nil, runs before the membership faults.
	Upgrade *Upgrade
	// Shards is the number of shards, and Replicas the replication factor.
	Shards, Replicas int
	Seed             uint64
	// Start is the origin of the faults' times.
	Start time.Time
	// Logf reports the start and the end of each fault.
	Logf func(format string, args ...any)

	// others is read-locked during process, disk and network faults, and write-locked by a clock fault that must not overlap with them.
	others sync.RWMutex

	mu     sync.Mutex
	faults []Fault
	active map[string]time.Duration // by kind: when the fault in progress started
}

// kind is a category of faults.
type kind struct {
	name string
	// draw chooses the next fault, and returns its description and the functions that inject and heal it.
	draw func(n *Nemesis, random *rand.Rand) (what string, begin, end func(context.Context) error)
	// meanGap is the mean time between faults, and lasts their maximum duration.
	meanGap, lasts time.Duration
}

var kinds = []kind{
	{"processes", (*Nemesis).drawProcess, 8 * time.Second, 8 * time.Second},
	{"network", (*Nemesis).drawPartition, 8 * time.Second, 8 * time.Second},
	{"disks", (*Nemesis).drawDisk, 8 * time.Second, 8 * time.Second},
	{"clocks", (*Nemesis).drawClock, 8 * time.Second, 8 * time.Second},
	{"members", (*Nemesis).drawMember, 20 * time.Second, 8 * time.Second},
}

// operatorTimeout limits the duration of an operator's change while other faults are active.
const operatorTimeout = 5 * time.Minute

// Run injects faults for the given duration, or until an injection fails, and then heals them all. If ctx ends, it heals nothing.
func (n *Nemesis) Run(ctx context.Context, lasts time.Duration) error {
	disturbing, end := context.WithTimeout(ctx, lasts)
	defer end()

	var all sync.WaitGroup
	ended := make([]error, len(kinds))
	for i, k := range kinds {
		random := rand.New(rand.NewPCG(n.Seed, uint64(i)))
		all.Go(func() {
			defer end() // a failed injection ends all other faults
			if k.name == "members" && n.Upgrade != nil {
				ended[i] = n.upgrade(disturbing, random)
				if ended[i] != nil {
					return
				}
			}
			ended[i] = n.disturb(ctx, disturbing, k, random)
		})
	}
	all.Wait()
	return errors.Join(ended...)
}

func (n *Nemesis) disturb(ctx, disturbing context.Context, k kind, random *rand.Rand) error {
	for {
		meanGap := time.Duration(random.Int64N(int64(2 * k.meanGap)))
		lasts := time.Duration(random.Int64N(int64(k.lasts)))
		what, begin, end := k.draw(n, random)

		if sleep(disturbing, meanGap) != nil {
			return nil
		}
		if err := n.fault(ctx, k, what, lasts, begin, end); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}

// fault injects one fault, waits and heals it.
func (n *Nemesis) fault(ctx context.Context, k kind, what string, lasts time.Duration, begin, end func(context.Context) error) error {
	if k.name != "clocks" && k.name != "members" { // these take the lock themselves when needed
		n.others.RLock()
		defer n.others.RUnlock()
	}

	defer n.record(k.name, what)()
	n.Logf("%s: %s, for %v", k.name, what, lasts.Round(time.Millisecond))

	ctx, cancel := context.WithTimeout(ctx, lasts+2*operatorTimeout)
	defer cancel()
	err := begin(ctx)
	sleep(ctx, lasts)
	return errors.Join(err, end(ctx))
}

// record records that a fault starts now, and returns a function that records its end.
func (n *Nemesis) record(kind, what string) (end func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.active == nil {
		n.active = map[string]time.Duration{}
	}
	n.active[kind] = time.Since(n.Start)
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.faults = append(n.faults, Fault{kind, what, n.active[kind], time.Since(n.Start)})
		delete(n.active, kind)
	}
}

// recovery is how long a cluster may take after a fault to reconnect, elect leaders and catch up.
const recovery = 5 * time.Second

// Disturbed returns the periods of all faults so far and of the recovery from them, relative to the given time.
func (n *Nemesis) Disturbed(since time.Time) (spans []model.Span) {
	n.mu.Lock()
	defer n.mu.Unlock()
	offset := since.Sub(n.Start)
	for _, f := range n.faults {
		spans = append(spans, model.Span{From: int64(f.From - offset), To: int64(f.To + recovery - offset)})
	}
	for _, from := range n.active {
		spans = append(spans, model.Span{From: int64(from - offset), To: model.Never})
	}
	return spans
}

// Faults returns the completed faults, ordered by start time.
func (n *Nemesis) Faults() []Fault {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.SortedFunc(slices.Values(n.faults), func(a, b Fault) int { return cmp.Compare(a.From, b.From) })
}

// some draws the victims: usually one node, sometimes several, and rarely all.
func (n *Nemesis) some(random *rand.Rand) (names string, victims []*Host) {
	count := 1
	switch random.IntN(12) {
	case 0:
		return "all nodes", n.Hosts
	case 1, 2, 3:
		count = 1 + random.IntN(len(n.Hosts)/2)
	}

	for _, i := range random.Perm(len(n.Hosts))[:count] {
		victims = append(victims, n.Hosts[i])
		names += fmt.Sprintf(" %d", n.Hosts[i].ID)
	}
	return "node" + names, victims
}

// each returns a function that applies do to the hosts concurrently.
func each(hosts []*Host, do func(*Host) error) func(context.Context) error {
	return func(context.Context) error {
		var all sync.WaitGroup
		failed := make([]error, len(hosts))
		for i, host := range hosts {
			all.Go(func() { failed[i] = do(host) })
		}
		all.Wait()
		return errors.Join(failed...)
	}
}

// drawProcess draws a process fault: a pause, a kill or a power failure.
func (n *Nemesis) drawProcess(random *rand.Rand) (what string, begin, end func(context.Context) error) {
	names, victims := n.some(random)

	var stop, start func(*Host) error
	switch random.IntN(3) {
	case 0:
		what = "pause of "
		stop = (*Host).Pause
		start = (*Host).Resume
	case 1:
		what = "kill -9 of "
		stop = (*Host).Kill
		start = (*Host).Start
	default:
		if random.IntN(4) == 0 { // a power failure hits all nodes more often than other faults do
			names, victims = "all nodes", n.Hosts
		}
		chances := map[*Host]*rand.Rand{}
		for _, h := range victims {
			chances[h] = rand.New(rand.NewPCG(random.Uint64(), 0))
		}
		what = "power failure of "
		stop = func(h *Host) error { return h.LosePower(chances[h]) }
		start = (*Host).Start
	}

	return what + names, each(victims, func(h *Host) error {
			h.busy.Lock()
			return stop(h)
		}), each(victims, func(h *Host) error {
			defer h.busy.Unlock()
			return start(h)
		})
}

// reserve is the free space below which a disk counts as nearly full. leastFree always remains, because a completely full disk stops its
// node by design, which is a different fault.
const reserve, leastFree = diskSize / 4, 64 << 20

// drawDisk draws a disk fault: high latency or low space.
func (n *Nemesis) drawDisk(random *rand.Rand) (what string, begin, end func(context.Context) error) {
	names, victims := n.some(random)
	if random.IntN(2) == 0 {
		slow := time.Duration(1+random.IntN(200)) * time.Millisecond
		set := func(slow time.Duration) func(context.Context) error {
			return each(victims, func(h *Host) error { h.disk.SetLatency(slow); return nil })
		}
		return fmt.Sprintf("writes and syncs take %v at %s", slow, names), set(slow), set(0)
	}

	free := leastFree + random.Int64N(reserve-leastFree)
	set := func(free int64) func(context.Context) error {
		return each(victims, func(h *Host) error { h.disk.SetFree(free); return nil })
	}
	return fmt.Sprintf("%d MiB are free at %s", free>>20, names), set(free), set(-1)
}

// smallSkew is a harmless clock offset. It keeps clocks within the half second that nodes tolerate.
const smallSkew = 200 * time.Millisecond

// drawClock draws a small offset for some clocks, or a large one for a single clock, whose node must not lead. Two nodes cannot tell which
// of their clocks is right, so a large offset needs all other nodes to be reachable.
func (n *Nemesis) drawClock(random *rand.Rand) (what string, begin, end func(context.Context) error) {
	names, victims := n.some(random)
	ahead := time.Duration(random.Int64N(int64(2*smallSkew))) - smallSkew
	set := func(ahead time.Duration) func(context.Context) error {
		return each(victims, func(h *Host) error { return h.SetClock(ahead) })
	}

	if random.IntN(4) > 0 {
		return fmt.Sprintf("%v ahead at %s", ahead.Round(time.Millisecond), names), set(ahead), set(0)
	}

	ahead *= time.Duration(random.IntN(10000))
	victims = victims[:1]

	begin = func(ctx context.Context) error {
		n.others.Lock()
		soon, cancel := context.WithTimeout(ctx, readyTimeout)
		defer cancel()
		for _, h := range n.Hosts {
			if h.WaitReady(soon) != nil {
				return nil // it is being replaced, which waits for this fault to end
			}
		}
		sleep(ctx, measured)
		return set(ahead)(ctx)
	}

	end = func(ctx context.Context) error {
		defer n.others.Unlock()
		err := set(0)(ctx)
		sleep(ctx, measured)
		return err
	}

	return fmt.Sprintf("%v ahead at node %d alone", ahead.Round(time.Millisecond), victims[0].ID), begin, end
}

const (
	// measured is the longest time that nodes need to compare their clocks.
	measured = 2 * time.Second
	// readyTimeout limits the wait for all nodes to be ready before a clock fault. After it, the fault is skipped.
	readyTimeout = 10 * time.Second
)
