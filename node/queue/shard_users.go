package queue

import (
	"sqsd/node/codec"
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
	if c.Version > m.users {
		m.put(classKey(m.key[:0], shardKeyspace, classUsers), &c.Users)
		m.setUsers(c.Users)
	}
	return m.getUsers(&GetUsersCommand{})
}

func (m *Machine) getUsers(c *GetUsersCommand) Result {
	u := &Users{Version: m.users}
	if u.Version > c.After {
		m.get(classKey(m.key[:0], shardKeyspace, classUsers), u)
	}
	return Result{Response: u}
}

// setUsers records the version of the user database and passes the database to Config.Users.
func (m *Machine) setUsers(u Users) {
	m.users = u.Version
	if m.config.Users != nil {
		m.config.Users(u)
	}
}
