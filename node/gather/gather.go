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

	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/host"
	"sqsd/node/task"
)

// Network reaches the other nodes.
type Network interface {
	// Known returns all nodes with a known address, including this one.
	Known() cluster.Peers
	Reaches(node.NodeID) bool
	Failure(node.NodeID) error
	Requester
}

// Requester sends requests to other nodes.
type Requester interface {
	// Request sends a request to another node's [Gatherer.Serve], and returns the response body.
	Request(ctx context.Context, id node.NodeID, path string, body []byte) (io.ReadCloser, error)
	// Stream is Request for a body that the caller writes while it reads the response. The caller must close both.
	Stream(ctx context.Context, id node.NodeID, path string) (response io.ReadCloser, body io.WriteCloser, err error)
}

// Response is the response to another node's request. Its first Flush or Write tells that node that the request was accepted.
type Response interface {
	io.Writer
	Flush() error
}

// Gatherer queries all shards of the cluster, and serves other nodes' queries about the local shards.
type Gatherer struct {
	rt      task.Runtime
	self    node.NodeID
	host    *host.Host
	network Network
}

// New returns the gatherer of a node.
func New(rt task.Runtime, self node.NodeID, h *host.Host, network Network) *Gatherer {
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
	case barrierPath:
		return s.serveBarrier(ctx, query, body, w)
	}
	return ErrUnknownPath
}

// PartialError is the error of a query that got no response for some shards. The results for the other shards are still returned.
type PartialError struct {
	Shards []node.ShardID
	Why    map[node.NodeID]error // errors from the nodes that may have these shards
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

// answer is what a node says of one shard.
type answer[T any] struct {
	Shard node.ShardID
	Is    T
	from  node.NodeID
}

// query is a query about shards. Nodes of different versions query each other with gob, so the path and the field names of T, answer and
// asked must never change. Fields may be added.
type query[T any] struct {
	path string
	// of finds the answers for some shards with a replica here, in the same order.
	of func(h *host.Host, shards []node.ShardID, a *asked) ([]T, error)
}

// asked is what a node is asked by another one.
type asked struct {
	Shards  []node.ShardID
	Leading bool // only those that it leads
	// What follows is for the questions about queues: at most so many, or those with some names, and whether the age of messages matters.
	Most  int
	Names []string
	Aged  bool
}

// queryTimeout is how long a node has to answer.
const queryTimeout = 3 * time.Second

// source says whose answers are good.
type source struct {
	here func(node.Status) bool // of shards to which the replica here is this, nobody else is asked
	// prompt is how long only leaders are waited for, before any member is as good. A node that hangs may lead some shards.
	prompt time.Duration
}

var (
	anyone  = source{host.IsActiveVoter, 300 * time.Millisecond}
	leaders = source{host.IsLeader, time.Second}
)

// ask returns the answers in order of the shards, and an error if some are missing.
func (q query[T]) ask(ctx context.Context, s *Gatherer, a asked, from source) ([]answer[T], error) {
	shards := s.host.ShardIDs()
	a.Shards = shards
	all, err := q.here(s, &a, from.here)
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.rt.WithTimeout(ctx, queryTimeout, nil)
	defer cancel()
	prompt, cancelPrompt := s.rt.WithTimeout(context.Background(), from.prompt, nil)
	defer cancelPrompt()
	replies := task.NewMailbox[reply[T]](s.rt)
	missing, waiting, late := &PartialError{Why: map[node.NodeID]error{}}, 0, false
	for next := []bool{true, false}; ; { // leaders first, then any members
		missing.Shards = left(shards, all)
		switch {
		case len(missing.Shards) == 0:
			return all, nil
		case len(next) > 0 && (waiting == 0 || late):
			a.Shards, a.Leading, next = missing.Shards, next[0], next[1:]
			waiting += q.others(ctx, s, a, missing.Why, replies.Put)
			continue
		case waiting == 0:
			return all, missing
		}
		r, err := replies.Take(prompt)
		if err != nil {
			prompt, late = context.Background(), true // every query ends with ctx at the latest
			continue
		}
		if waiting--; r.err != nil {
			missing.Why[r.from] = r.err
		}
		for _, a := range r.answers {
			if i, found := find(all, a.Shard); !found {
				a.from = r.from
				all = slices.Insert(all, i, a)
			}
		}
	}
}

// reply is what a node has answered.
type reply[T any] struct {
	from    node.NodeID
	answers []answer[T]
	err     error
}

func find[T any](all []answer[T], shard node.ShardID) (int, bool) {
	return slices.BinarySearchFunc(all, shard, func(a answer[T], shard node.ShardID) int { return int(a.Shard) - int(shard) })
}

// left are the shards that have no answer.
func left[T any](shards []node.ShardID, all []answer[T]) (missing []node.ShardID) {
	for _, shard := range shards {
		if _, found := find(all, shard); !found {
			missing = append(missing, shard)
		}
	}
	return missing
}

// here answers for those shards to which a replica here is something.
func (q query[T]) here(s *Gatherer, a *asked, role func(node.Status) bool) (all []answer[T], err error) {
	shards, err := s.host.ShardsWhere(role)
	if err != nil {
		return nil, err
	}
	shards = slices.DeleteFunc(shards, func(shard node.ShardID) bool { return !slices.Contains(a.Shards, shard) })
	found, err := q.of(s.host, shards, a)
	for i, is := range found {
		all = append(all, answer[T]{shards[i], is, s.self})
	}
	return all, err
}

// others asks all other nodes, and says how many replies will come. It notes why some cannot be asked. When members are asked, so is this
// node: it may have a shard whose leader it does not hear.
func (q query[T]) others(ctx context.Context, s *Gatherer, a asked, why map[node.NodeID]error, tell func(reply[T])) (asked int) {
	for _, id := range s.network.Known().IDs() {
		switch {
		case id == s.self && a.Leading:
			continue
		case id != s.self && !s.network.Reaches(id):
			why[id] = cmp.Or(s.network.Failure(id), errUnreachable)
			continue
		}
		asked++
		s.rt.Go(func() {
			r := reply[T]{from: id}
			if id == s.self {
				r.answers, r.err = q.here(s, &a, host.IsMember)
			} else {
				r.answers, r.err = q.at(ctx, s, id, &a)
			}
			tell(r)
		})
	}
	return asked
}

var errUnreachable = errors.New("unreachable")

// at asks one node.
func (q query[T]) at(ctx context.Context, s *Gatherer, id node.NodeID, a *asked) (answers []answer[T], err error) {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(a); err != nil {
		return nil, err
	}
	body, err := s.network.Request(ctx, id, q.path, b.Bytes())
	if err != nil {
		return nil, err
	}
	defer body.Close()
	err = gob.NewDecoder(body).Decode(&answers)
	return answers, err
}

// serve responds to another node's query.
func (q query[T]) serve(s *Gatherer, body io.Reader, w Response) error {
	a := &asked{}
	if err := gob.NewDecoder(body).Decode(a); err != nil {
		return err
	}
	role := host.IsMember
	if a.Leading {
		role = host.IsLeader
	}
	answers, err := q.here(s, a, role)
	if err != nil {
		return err
	}
	return gob.NewEncoder(w).Encode(answers)
}
