package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Path is the path of a coordinator's requests to other nodes.
const Path = "/recover"

// request is a coordinator's request to a node. It asks for one thing, or else for a report. Nodes of different versions exchange requests
// and responses as JSON, so fields may be added but never changed.
type request struct {
	Cluster  cluster.ID
	To       topology.NodeID
	Registry *controller.Registry // the newest one that the coordinator knows

	Fence   []topology.NodeID `json:",omitzero"`
	Queues  *queuesRequest    `json:",omitempty"`
	Recover *recoverRequest   `json:",omitempty"`
}

// queuesRequest asks for the names of the queues and topics in the node's replica of a shard.
type queuesRequest struct {
	Shard  topology.ShardID
	Latest bool // include every committed change, which needs a quorum
}

type recoverRequest struct {
	Shard topology.ShardID
	replica.Recovery
}

type response struct {
	Error  string   `json:",omitempty"`
	Report *report  `json:",omitempty"`
	Queues []string `json:",omitempty"`
	Topics []string `json:",omitempty"`
}

// report is what a node tells the coordinator about itself.
type report struct {
	Format   codec.Format
	Knows    []topology.NodeID // the nodes whose address it has
	Reaches  []topology.NodeID
	Fenced   []topology.NodeID
	Registry *controller.Registry
	Users    queue.Users
	Replicas []candidate
	// Quarantined are the paths of the node's quarantined data.
	Quarantined []string `json:",omitempty"`
}

const (
	// reportTimeout is how long a node has to report or to fence, and workTimeout how long for any other request.
	reportTimeout = 3 * time.Second
	workTimeout   = 30 * time.Second
	retryPause    = 20 * time.Millisecond
)

// ask sends a request to a node, which may be this one.
func (c *Coordinator) ask(ctx context.Context, to topology.NodeID, timeout time.Duration, q request) (a response, err error) {
	ctx, cancel := c.cfg.Runtime.WithTimeout(ctx, timeout, nil)
	defer cancel()

	q.Cluster = c.cfg.Peers.Cluster()
	q.To = to
	q.Registry = c.cfg.Members.Registry()
	if to == c.cfg.Self {
		err = c.handle(ctx, &q, &a)
	} else {
		err = c.send(ctx, &q, &a)
	}

	if err != nil {
		return a, fmt.Errorf("node %d: %w", to, err)
	}
	return a, nil
}

func (c *Coordinator) send(ctx context.Context, q *request, a *response) error {
	encoded, err := json.Marshal(q)
	if err != nil {
		return err
	}

	body, err := c.cfg.Network.Request(ctx, q.To, Path, encoded)
	if err != nil {
		return err
	}

	defer body.Close()
	if err := json.UnmarshalRead(body, a); err != nil || a.Error == "" {
		return err
	}
	return errors.New(a.Error)
}

// Serve handles another node's request for [Path].
func (c *Coordinator) Serve(ctx context.Context, body io.Reader, w io.Writer) error {
	var q request
	if err := json.UnmarshalRead(body, &q); err != nil {
		return err
	}

	var a response
	if err := c.handle(ctx, &q, &a); err != nil {
		a = response{Error: err.Error()}
	}
	return json.MarshalWrite(w, &a)
}

func (c *Coordinator) handle(ctx context.Context, q *request, a *response) (err error) {
	if q.Cluster != c.cfg.Peers.Cluster() || q.To != c.cfg.Self {
		return fmt.Errorf("node %d of cluster %v is at its address", c.cfg.Self, c.cfg.Peers.Cluster())
	}

	c.cfg.Members.Adopt(q.Registry)
	switch {
	case q.Fence != nil:
		err = c.fenceHere(ctx, q.Fence)
	case q.Queues != nil:
		if a.Queues, err = c.queuesHere(ctx, *q.Queues); err == nil {
			a.Topics, err = c.topicsHere(q.Queues.Shard)
		}
	case q.Recover != nil:
		err = c.recoverHere(ctx, q.Recover)
	default:
		a.Report, err = c.report()
	}
	return err
}

func (c *Coordinator) report() (*report, error) {
	registry, err := c.cfg.Members.ReadRegistry()
	if err != nil {
		return nil, err
	}

	r := &report{
		Format: c.cfg.Format, Knows: c.cfg.Peers.Known().IDs(), Reaches: c.reachable(), Fenced: c.cfg.Peers.Lost(),
		Registry: registry, Users: c.cfg.Users.Latest(),
	}
	if c.cfg.Quarantines != nil {
		_, r.Quarantined = c.cfg.Quarantines()
	}
	r.Replicas, err = host.Inspect(c.cfg.Host, c.cfg.Host.Groups(), describe)
	return r, err
}

func (c *Coordinator) fenceHere(ctx context.Context, lost []topology.NodeID) error {
	if keep := c.cfg.KeepQuarantine; keep != nil {
		if err := keep(); err != nil {
			return fmt.Errorf("cannot keep its quarantined data: %w", err)
		}
	}

	outcome := task.NewMailbox[error](c.cfg.Runtime)
	c.cfg.Peers.DeclareLost(lost, outcome.Put)
	failed, err := outcome.Take(ctx)
	return errors.Join(failed, err)
}

func (c *Coordinator) queuesHere(ctx context.Context, q queuesRequest) (names []string, err error) {
	h := c.cfg.Host
	if int(q.Shard) >= h.Shards() {
		return nil, fmt.Errorf("%s is not open", q.Shard.Name())
	}

	if q.Latest {
		if err := h.CatchUp(ctx, q.Shard); err != nil {
			return nil, err
		}
	}

	all, err := h.Queues([]topology.ShardID{q.Shard}, math.MaxInt, false)
	if err != nil {
		return nil, err
	}
	for _, status := range all[0] {
		names = append(names, status.Name)
	}
	return names, nil
}

func (c *Coordinator) topicsHere(shard topology.ShardID) (names []string, err error) {
	all, err := c.cfg.Host.Topics([]topology.ShardID{shard})
	if err != nil {
		return nil, err
	}
	for _, status := range all[0] {
		names = append(names, status.Name)
	}
	return names, nil
}

// recoverHere recovers a shard from this node's replica, and waits until that serves requests.
func (c *Coordinator) recoverHere(ctx context.Context, q *recoverRequest) error {
	err := c.cfg.Host.Recover(ctx, q.Shard, q.Recovery)
	for errors.Is(err, replica.ErrBusy) && task.Sleep(ctx, c.cfg.Runtime, retryPause) == nil {
		err = c.cfg.Host.Recover(ctx, q.Shard, q.Recovery)
	}
	if err != nil {
		return err
	}
	return c.cfg.Host.CatchUp(ctx, q.Shard)
}
