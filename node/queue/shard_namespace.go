package queue

import (
	"cmp"
	"fmt"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Namespace is the account and region in the ARNs of a shard's queues. Results depend on it: a redrive allow policy names its sources by
// ARN, and AddPermission stores one. From format 4 it is therefore replicated state, set by [Stamp.Namespace]. The zero value means none.
type Namespace struct {
	Account string `json:"account"`
	Region  string `json:"region"`
}

// Code implements codec.Record.
func (n *Namespace) Code(c *codec.Coder) {
	c.Format(byte(codec.FormatNamespace))
	layoutNamespace(c, n)
}

func layoutNamespace(c *codec.Coder, n *Namespace) {
	c.String(&n.Account)
	c.String(&n.Region)
}

// IsZero reports whether n is the zero value.
func (n Namespace) IsZero() bool { return n == Namespace{} }

// ARN returns the ARN of a queue.
func (n Namespace) ARN(queueName string) string { return wire.QueueARN(n.Region, n.Account, queueName) }

// Flags formats the values of n that differ from other as server flags, such as "--region eu-west-1".
func (n Namespace) Flags(other Namespace) string {
	var flags []string
	if n.Account != other.Account {
		flags = append(flags, fmt.Sprint("--account ", n.Account))
	}
	if n.Region != other.Region {
		flags = append(flags, fmt.Sprint("--region ", n.Region))
	}
	return strings.Join(flags, " ")
}

// Namespace returns the shard's replicated namespace. It is zero before format 4.
func (m *Machine) Namespace() Namespace { return m.namespace }

// currentNamespace returns the namespace that commands use. Before format 4 that is the node's own.
func (m *Machine) currentNamespace() Namespace {
	return cmp.Or(m.namespace, Namespace{m.config.Account, m.config.Region})
}

func (m *Machine) arn(queueName string) string { return m.currentNamespace().ARN(queueName) }

func (m *Machine) setNamespace(n Namespace) {
	m.namespace = n
	m.put(keys.InShard(m.key[:0], keys.Namespace), &m.namespace)
}

// GetNamespaceCommand reads the shard's [Namespace].
type GetNamespaceCommand struct{ wire.Caller }

// Action names the command in traces.
func (*GetNamespaceCommand) Action() string { return "GetNamespace" }

// Resource implements wire.Request.
func (*GetNamespaceCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) getNamespace(*GetNamespaceCommand) Result {
	return Result{Response: new(m.currentNamespace())}
}

// SetDefaultNamespace replaces Config.Account and Config.Region.
func (m *Machine) SetDefaultNamespace(n Namespace) {
	m.config.Account, m.config.Region = n.Account, n.Region
}
