package queue

import (
	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Users is the user database: who may sign requests, and with which permissions. Every shard has a copy, because its leader authorizes
// requests. The machine treats the document as opaque and keeps the highest version.
//
// A put is therefore a compare-and-swap: a writer reads one version, puts the next, and learns from the response whether it lost a race.
type Users struct {
	Version  uint64 // 0 if there is none yet
	Document string
}

// Code implements codec.Record.
func (u *Users) Code(c *codec.Coder) {
	c.Format(1)
	layoutUsers(c, u)
}

// PutUsersCommand stores a user database if its version is newer. The response is the database that the shard has afterwards.
type PutUsersCommand struct {
	wire.Caller
	Users
	// Base is set only in the log, by [PutUsersCommand.Abridged]. Document is then the text between the parts that the command keeps.
	Base UsersBase
}

// UsersBase is what an abridged put keeps of a stored version: the first Head and the last Tail bytes of its document.
type UsersBase struct {
	Version, Head, Tail uint64
}

// Abridged returns the command without the text that it shares with the stored database, so that the log grows by the size of a change.
// The result has no effect on any other version of the database.
func (c *PutUsersCommand) Abridged(stored Users, format codec.Format) *PutUsersCommand {
	if format < codec.FormatAbridgedUsers || stored.Version == 0 {
		return c
	}

	before, after := stored.Document, c.Document
	shorter := min(len(before), len(after))
	head, tail := 0, 0
	for head < shorter && before[head] == after[head] {
		head++
	}
	for head+tail < shorter && before[len(before)-1-tail] == after[len(after)-1-tail] {
		tail++
	}

	abridged := *c
	abridged.Document = after[head : len(after)-tail]
	abridged.Base = UsersBase{stored.Version, uint64(head), uint64(tail)}
	return &abridged
}

// AppliedTo returns the database that a shard has after the command.
func (c *PutUsersCommand) AppliedTo(stored Users) Users {
	base, size := c.Base, uint64(len(stored.Document))
	switch {
	case c.Version <= stored.Version:
		return stored
	case base == UsersBase{}:
		return c.Users
	case base.Version != stored.Version || base.Head > size || base.Tail > size-base.Head: // a repair has lost the base
		return stored
	}
	return Users{c.Version, stored.Document[:base.Head] + c.Document + stored.Document[size-base.Tail:]}
}

// Action names the command in traces.
func (*PutUsersCommand) Action() string { return "PutUsers" }

// Resource implements wire.Request.
func (*PutUsersCommand) Resource() wire.Resource { return wire.Resource{} }

// GetUsersCommand reads the user database. The response omits the document unless its version is greater than After.
type GetUsersCommand struct {
	wire.Caller
	After uint64
}

// Action names the command in traces.
func (*GetUsersCommand) Action() string { return "GetUsers" }

// Resource implements wire.Request.
func (*GetUsersCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) putUsers(c *PutUsersCommand) Result {
	stored := Users{Version: m.users}
	if c.Base != (UsersBase{}) {
		stored = m.Users()
	}

	if next := c.AppliedTo(stored); next.Version > m.users && m.err == nil {
		m.put(keys.InShard(m.key[:0], keys.Users), &next)
		m.setUsers(next)
	}
	return m.getUsers(&GetUsersCommand{})
}

// Users returns the stored user database.
func (m *Machine) Users() (u Users) {
	m.get(keys.InShard(m.key[:0], keys.Users), &u)
	return u
}

func (m *Machine) getUsers(c *GetUsersCommand) Result {
	u := Users{Version: m.users}
	if u.Version > c.After {
		u = m.Users()
	}
	return Result{Response: &u}
}

// setUsers records the version of the user database and passes the database to Config.Users.
func (m *Machine) setUsers(u Users) {
	m.users = u.Version
	if m.config.Users != nil {
		m.config.Users(u)
	}
}
