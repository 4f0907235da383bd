package gather

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/node/backup"
	"sqsd/node/codec"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
)

const (
	// barrierTimeout is how long the shards may take to reach a barrier. They reach it at once unless one has no leader.
	barrierTimeout = 10 * time.Second
	// barrierRetryPause is the delay between two attempts.
	barrierRetryPause = 100 * time.Millisecond
)

var errBarrierTimeout = fmt.Errorf("not all shards reached the backup barrier within %v", barrierTimeout)

// errOldBackupFormat rejects a node of release 0.8.0 whose client has asked for a format that has no place for some of this node's records.
var errOldBackupFormat = errors.New("this node writes only backup format 3: request the backup with extended=true")

// barrierPath requests the state at a barrier. Released nodes use it.
const barrierPath = "/cut"

// barrierReached is the first line of a node's response once its shards are at the barrier. Any other line is an error.
const barrierReached = "reached"

// Snapshot is the state of the shards at one barrier.
type Snapshot struct {
	Barrier   uint64
	Parts     []backup.Part
	Missing   []topology.ShardID // empty unless the snapshot is partial
	Namespace queue.Namespace
	// Leads is that of backup.Options. It waits for its format, so that the release to which the cluster may be rolled back can import
	// the backup.
	Leads bool
}

// AtBarrier calls f with a consistent snapshot of all shards at one barrier, while the shards continue to serve. A partial one may leave
// out shards without a leader. It retries for a while if it fails before f is called, as when another backup interferes or a replica moves.
func (s *Gatherer) AtBarrier(ctx context.Context, partial bool, f func(Snapshot) error) error {
	called := false
	for attempt, until := 1, s.rt.Elapsed()+barrierTimeout; ; attempt++ {
		err := s.tryBarrier(ctx, partial, func(at Snapshot) error {
			called = true
			return f(at)
		})
		// A shard may lose its leader during an attempt, which then takes all the time. A partial backup leaves it out in the next one.
		isLastAttempt := s.rt.Elapsed() > until && (!partial || attempt > 1)
		if err == nil || called || isLastAttempt || task.Sleep(ctx, s.rt, barrierRetryPause) != nil {
			return err
		}
	}
}

func (s *Gatherer) tryBarrier(ctx context.Context, partial bool, f func(Snapshot) error) error {
	// With a stale number, a replica that is catching up would take the snapshot at the barrier of an earlier backup.
	all, err := s.currentTotals(ctx, partial)
	if err != nil {
		return err
	}

	var number uint64
	var namespace queue.Namespace
	var leads bool
	for _, a := range all {
		number = max(number, a.Is.Cut+1)
		namespace = cmp.Or(namespace, a.Is.Namespace)
		leads = leads || a.Is.Format >= codec.FormatBackupLeads // a shard reaches a format only once all nodes support it
	}
	if len(all) == 0 {
		return errors.New("no shard has a leader")
	}

	local, err := s.host.Status()
	if err != nil {
		return err
	}
	at := s.chooseReplicas(all, local)
	var missing []topology.ShardID
	if partial {
		missing = missingFrom(s.host.ShardIDs(), all)
	}
	known := len(all) + len(missing)

	ctx, cancel := s.rt.WithCancel(ctx)
	defer cancel(nil)
	reaching, reached := s.rt.WithCancel(ctx) // only reaching the barrier has a timeout; reading it may take hours
	s.rt.Go(func() {
		if task.Sleep(reaching, s.rt, barrierTimeout) == nil {
			cancel(errBarrierTimeout)
		}
	})

	// Every node must wait for the barrier before the first shard passes it.
	here := s.host.ViewAt(number, at[s.self])
	defer here.Close()
	delete(at, s.self)
	var others []*remotePart
	for _, id := range slices.Sorted(maps.Keys(at)) {
		p, err := s.viewAt(ctx, id, barrierRequest{number, at[id], known, leads})
		if err != nil {
			return err
		}
		defer p.close()
		others = append(others, p)
	}

	for _, shard := range s.host.ShardIDs() {
		if !slices.Contains(missing, shard) {
			s.rt.Go(func() { _, _ = s.host.DoWithRetry(ctx, shard, &queue.BarrierCommand{Number: number}) })
		}
	}

	machines, err := awaitBarrier(ctx, here, known)
	if err != nil {
		return err
	}
	parts := []backup.Part{backup.Local(machines, nil)}
	for _, p := range others {
		if err := p.await(); err != nil {
			return causeOf(ctx, err)
		}
		parts = append(parts, backup.Remote(p, p.out))
	}

	reached(nil)
	err = f(Snapshot{number, parts, missing, namespace, leads})
	here.ReportCorruption(machines)
	return err
}

// awaitBarrier returns the state machines of a view. It fails if one knows of more shards than the backup does, which can retry only
// until it starts to write.
func awaitBarrier(ctx context.Context, view *host.BarrierView, known int) ([]*queue.Machine, error) {
	all, err := view.Machines(ctx)
	for _, m := range all {
		if m.AnnouncedShards() > known {
			return nil, fmt.Errorf("shard %d has just been added", known)
		}
	}
	return all, err
}

// maxLocalLag is how many entries a follower may trail its leader by under load.
const maxLocalLag = 16

// chooseReplicas returns the shards that each node contributes to a snapshot. A local replica spares the network, but one that is catching
// up would reach the barrier too late, or skip it.
func (s *Gatherer) chooseReplicas(all []shardResult[host.Total], local []replica.Status) map[topology.NodeID][]topology.ShardID {
	at := map[topology.NodeID][]topology.ShardID{}
	for _, a := range all {
		if own := local[a.Shard]; host.IsActiveVoter(own) && own.Applied+maxLocalLag >= a.Is.Applied {
			a.from = s.self
		}
		at[a.from] = append(at[a.from], a.Shard)
	}
	return at
}

// causeOf returns the cause if ctx has ended, and otherwise err.
func causeOf(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// remotePart is the stream of another node's shards at a barrier.
type remotePart struct {
	node topology.NodeID
	in   *bufio.Reader
	body io.Closer
	out  io.WriteCloser
}

// barrierRequest asks a node for the state of some shards at a barrier.
type barrierRequest struct {
	number uint64
	shards []topology.ShardID
	known  int  // the cluster's shard count, as the backup assumes it
	leads  bool // see backup.Options
}

// viewAt sends a request to another node. When it returns, that node is waiting for the barrier.
func (s *Gatherer) viewAt(ctx context.Context, id topology.NodeID, r barrierRequest) (*remotePart, error) {
	query := url.Values{"number": {strconv.FormatUint(r.number, 10)}, "known": {strconv.Itoa(r.known)}}
	query.Set("extended", "true") // without these two, release 0.8.0 sends its part in an older backup format
	query.Set("sends", "true")
	if r.leads {
		query.Set("leads", "true")
	}
	for _, shard := range r.shards {
		query.Add("shard", strconv.Itoa(int(shard)))
	}

	body, out, err := s.network.Stream(ctx, id, barrierPath+"?"+query.Encode())
	if err != nil {
		return nil, fmt.Errorf("node %d: %w", id, causeOf(ctx, err))
	}
	return &remotePart{id, bufio.NewReader(body), body, out}, nil
}

func (p *remotePart) close() {
	p.out.Close()
	p.body.Close()
}

// Read adds the node's ID to errors.
func (p *remotePart) Read(b []byte) (int, error) {
	n, err := p.in.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("node %d: %w", p.node, err)
	}
	return n, err
}

// await waits until the node's shards have reached the barrier.
func (p *remotePart) await() error {
	line, err := p.in.ReadString('\n')
	line = strings.TrimSpace(line)
	if err == nil && line != barrierReached {
		err = errors.New(line)
	}

	if err != nil {
		return fmt.Errorf("node %d: %w", p.node, err)
	}
	return nil
}

// serveBarrier streams the state of local shards at a barrier to the node that writes a backup.
func (s *Gatherer) serveBarrier(ctx context.Context, rawQuery string, body io.Reader, w Response) error {
	query, _ := url.ParseQuery(rawQuery) // without a number if it is malformed
	number, err := strconv.ParseUint(query.Get("number"), 10, 64)
	held, failed := s.host.ShardsWhere(host.IsMember)
	err = errors.Join(err, failed)
	if !query.Has("extended") {
		err = errors.Join(err, errOldBackupFormat)
	}

	var shards []topology.ShardID
	for _, text := range query["shard"] {
		shard, bad := strconv.ParseUint(text, 10, 32)
		shards = append(shards, topology.ShardID(shard))
		if bad != nil || !slices.Contains(held, topology.ShardID(shard)) {
			err = errors.Join(err, fmt.Errorf("no replica of shard %s", text))
		}
	}
	if err != nil {
		return err
	}

	view := s.host.ViewAt(number, shards)
	defer view.Close()
	if err := w.Flush(); err != nil {
		return err
	}

	ctx, cancel := s.rt.WithTimeout(ctx, barrierTimeout, errBarrierTimeout)
	defer cancel()
	known, _ := strconv.Atoi(query.Get("known"))
	all, err := awaitBarrier(ctx, view, known)
	if err != nil {
		_, err = fmt.Fprintln(w, err)
		return err
	}

	fmt.Fprintln(w, barrierReached)
	defer view.ReportCorruption(all)
	o := backup.Options{Leads: query.Has("leads"), AuthorizeCopy: s.host.CopyAuthorizer()}
	return backup.SendPart(flushed{w}, body, all, o)
}

// flushed flushes after every write.
type flushed struct{ Response }

func (f flushed) Write(b []byte) (int, error) {
	n, err := f.Response.Write(b)
	if err == nil {
		err = f.Flush()
	}
	return n, err
}
