package gather

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Network reaches the other nodes.
type Network interface {
	// Known returns all nodes with a known address, including this one.
	Known() cluster.Peers
	Reaches(topology.NodeID) bool
	Failure(topology.NodeID) error
	Requester
}

// Requester sends requests to other nodes.
type Requester interface {
	// Request sends a request to another node's [Gatherer.Serve], and returns the response body.
	Request(ctx context.Context, id topology.NodeID, path string, body []byte) (io.ReadCloser, error)
	// Stream is Request for a body that the caller writes while it reads the response. The caller must close both.
	Stream(ctx context.Context, id topology.NodeID, path string) (response io.ReadCloser, body io.WriteCloser, err error)
}

// Response is the response to another node's request. Its first Flush or Write tells that node that the request was accepted.
type Response interface {
	io.Writer
	Flush() error
}

// Gatherer queries all shards of the cluster, and serves other nodes' queries about the local shards.
type Gatherer struct {
	rt      task.Runtime
	self    topology.NodeID
	host    *host.Host
	network Network
}

// New returns the gatherer of a node.
func New(rt task.Runtime, self topology.NodeID, h *host.Host, network Network) *Gatherer {
	return &Gatherer{rt: rt, self: self, host: h, network: network}
}

// ErrUnknownPath rejects a request that only a later version knows.
var ErrUnknownPath = errors.New("unknown request")

// Serve serves another node's request. If it fails after the response has begun, the caller must abort the response.
func (s *Gatherer) Serve(ctx context.Context, target string, body io.Reader, w Response) error {
	switch path, query, _ := strings.Cut(target, "?"); path {
	case totals.path:
		return totals.serve(s, body, w)
	case queues.path:
		return queues.serve(s, body, w)
	case oldest.path:
		return oldest.serve(s, body, w)
	case moveTasks.path:
		return moveTasks.serve(s, body, w)
	case blockedNames.path:
		return blockedNames.serve(s, body, w)
	case topics.path:
		return topics.serve(s, body, w)
	case sizes.path:
		return sizes.serve(s, body, w)
	case barrierPath:
		return s.serveBarrier(ctx, query, body, w)
	}
	return ErrUnknownPath
}

// PartialError is the error of a query that got no response for some shards. The results for the other shards are still returned.
type PartialError struct {
	Shards []topology.ShardID
	Why    map[topology.NodeID]error // errors from the nodes that may have these shards
}

func (m *PartialError) Error() string {
	var why []string
	for _, id := range slices.Sorted(maps.Keys(m.Why)) {
		why = append(why, fmt.Sprintf("node %d: %v", id, m.Why[id]))
	}

	if len(why) == 0 {
		why = []string{"no reachable node has a replica"}
	}
	return fmt.Sprintf("no response for shards %v (%s)", m.Shards, strings.Join(why, "; "))
}

// shardResult is a node's result for one shard.
type shardResult[T any] struct {
	Shard topology.ShardID
	Is    T
	from  topology.NodeID
}

// query is a query about shards. Nodes of different versions query each other with gob, so the path and the field names of T, shardResult
// and arguments must never change. Fields may be added.
type query[T any] struct {
	path string
	// of computes the results for some local replicas, in the order of shards.
	of func(h *host.Host, shards []topology.ShardID, a *arguments) ([]T, error)
}

// arguments holds the arguments of a query.
type arguments struct {
	Shards  []topology.ShardID
	Leading bool // respond only for shards that the node leads
	Lineage bool // add the lineage to totals
	// Known has the digests of the catalogs that a query about sizes may omit.
	Known []uint64
	// The remaining fields apply to queries about queues: a limit, a filter by name, and whether to find the oldest messages.
	Most  int
	Names []string
	Aged  bool
}

// queryTimeout is how long a node has to respond.
const queryTimeout = 3 * time.Second

// source selects the replicas that may respond.
type source struct {
	here func(replica.Status) bool // whether the local replica suffices
	// leaderWait is how long to wait for leaders before asking any member. A hung node may still lead some shards.
	leaderWait time.Duration
}

var (
	anyMember = source{host.IsActiveVoter, 300 * time.Millisecond}
	leaders   = source{host.IsLeader, time.Second}
)

// ask returns the results in shard order, and a [PartialError] if some are missing.
func (q query[T]) ask(ctx context.Context, s *Gatherer, a arguments, from source) ([]shardResult[T], error) {
	return q.askCurrent(ctx, s, a, from, func(shardResult[T]) bool { return false })
}

// askCurrent is ask without the results that are stale.
func (q query[T]) askCurrent(ctx context.Context, s *Gatherer, a arguments, from source, isStale func(shardResult[T]) bool) (
	[]shardResult[T], error,
) {
	shards := s.host.ShardIDs()
	a.Shards = shards
	all, err := q.here(s, &a, from.here)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, isStale)

	ctx, cancel := s.rt.WithTimeout(ctx, queryTimeout, nil)
	defer cancel()
	leaderWait, cancelWait := s.rt.WithTimeout(context.Background(), from.leaderWait, nil)
	defer cancelWait()

	replies := task.NewMailbox[reply[T]](s.rt)
	missing := &PartialError{Why: map[topology.NodeID]error{}}
	waiting := 0
	late := false

	for next := []bool{true, false}; ; { // leaders first, then any members
		missing.Shards = missingFrom(shards, all)
		switch {
		case len(missing.Shards) == 0:
			return all, nil
		case len(next) > 0 && (waiting == 0 || late):
			a.Shards = missing.Shards
			a.Leading = next[0]
			next = next[1:]
			waiting += q.others(ctx, s, a, missing.Why, replies.Put)
			continue
		case waiting == 0:
			return all, missing
		}

		r, err := replies.Take(leaderWait)
		if err != nil {
			leaderWait = context.Background() // every query ends with ctx at the latest
			late = true
			continue
		}

		waiting--
		if r.err != nil {
			missing.Why[r.from] = r.err
		}
		for _, a := range r.results {
			if isStale(a) {
				missing.Why[r.from] = errStale
			} else if i, found := find(all, a.Shard); !found {
				a.from = r.from
				all = slices.Insert(all, i, a)
			}
		}
	}
}

// reply is one node's response.
type reply[T any] struct {
	from    topology.NodeID
	results []shardResult[T]
	err     error
}

func find[T any](all []shardResult[T], shard topology.ShardID) (int, bool) {
	return slices.BinarySearchFunc(all, shard, func(a shardResult[T], shard topology.ShardID) int { return int(a.Shard) - int(shard) })
}

// missingFrom returns the shards without a result.
func missingFrom[T any](shards []topology.ShardID, all []shardResult[T]) (missing []topology.ShardID) {
	for _, shard := range shards {
		if _, found := find(all, shard); !found {
			missing = append(missing, shard)
		}
	}
	return missing
}

// here returns the results for the requested shards whose local replica has a role.
func (q query[T]) here(s *Gatherer, a *arguments, role func(replica.Status) bool) (all []shardResult[T], err error) {
	shards, err := s.host.ShardsWhere(role)
	if err != nil {
		return nil, err
	}

	shards = slices.DeleteFunc(shards, func(shard topology.ShardID) bool { return !slices.Contains(a.Shards, shard) })
	found, err := q.of(s.host, shards, a)
	for i, is := range found {
		all = append(all, shardResult[T]{shards[i], is, s.self})
	}
	return all, err
}

// others queries all reachable nodes, and returns the number of replies to expect. It records in why which nodes are unreachable. A query
// to members includes this node, whose replica may have lost its leader.
func (q query[T]) others(ctx context.Context, s *Gatherer, a arguments, why map[topology.NodeID]error, deliver func(reply[T])) (sent int) {
	for _, id := range s.network.Known().IDs() {
		switch {
		case id == s.self && a.Leading:
			continue
		case id != s.self && !s.network.Reaches(id):
			why[id] = cmp.Or(s.network.Failure(id), errUnreachable)
			continue
		}

		sent++
		s.rt.Go(func() {
			r := reply[T]{from: id}
			if id == s.self {
				r.results, r.err = q.here(s, &a, host.IsMember)
			} else {
				r.results, r.err = q.at(ctx, s, id, &a)
			}
			deliver(r)
		})
	}
	return sent
}

var (
	errUnreachable = errors.New("unreachable")
	errStale       = errors.New("its replica is catching up")
)

// at queries one node.
func (q query[T]) at(ctx context.Context, s *Gatherer, id topology.NodeID, a *arguments) (results []shardResult[T], err error) {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(a); err != nil {
		return nil, err
	}

	body, err := s.network.Request(ctx, id, q.path, b.Bytes())
	if err != nil {
		return nil, err
	}
	defer body.Close()
	err = gob.NewDecoder(body).Decode(&results)
	return results, err
}

// serve responds to another node's query.
func (q query[T]) serve(s *Gatherer, body io.Reader, w Response) error {
	a := &arguments{}
	if err := gob.NewDecoder(body).Decode(a); err != nil {
		return err
	}

	role := host.IsMember
	if a.Leading {
		role = host.IsLeader
	}

	results, err := q.here(s, a, role)
	if err != nil {
		return err
	}
	return gob.NewEncoder(w).Encode(results)
}
