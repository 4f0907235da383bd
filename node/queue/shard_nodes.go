package queue

import (
	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Nodes is the node registry, which shard 0 or the control group stores from format 3 on. The machine treats it as an opaque, versioned
// document that is updated by compare-and-swap, like [Users].
type Nodes struct {
	Version  uint64 // 0 if there is none yet
	Document string
}

// Code implements codec.Record.
func (n *Nodes) Code(c *codec.Coder) {
	c.Format(byte(codec.FormatRegistry))
	layoutNodes(c, n)
}

func layoutNodes(c *codec.Coder, n *Nodes) {
	c.Uint(&n.Version)
	c.String(&n.Document)
}

// PutNodesCommand stores a node registry if its version is newer. The response is the registry that the shard has afterwards.
type PutNodesCommand struct {
	wire.Caller
	Nodes
}

// Action names the command in traces.
func (*PutNodesCommand) Action() string { return "PutNodes" }

// Resource implements wire.Request.
func (*PutNodesCommand) Resource() wire.Resource { return wire.Resource{} }

// GetNodesCommand reads the node registry.
type GetNodesCommand struct{ wire.Caller }

// Action names the command in traces.
func (*GetNodesCommand) Action() string { return "GetNodes" }

// Resource implements wire.Request.
func (*GetNodesCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) putNodes(c *PutNodesCommand) Result {
	has := m.nodes()
	if c.Version > has.Version {
		has = &c.Nodes
		m.put(keys.InShard(m.key[:0], keys.Nodes), has)
	}
	return Result{Response: has}
}

func (m *Machine) getNodes(*GetNodesCommand) Result { return Result{Response: m.nodes()} }

func (m *Machine) nodes() *Nodes {
	n := &Nodes{}
	m.get(keys.InShard(m.key[:0], keys.Nodes), n)
	return n
}
