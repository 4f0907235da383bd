package identity

import (
	"errors"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/topology"
)

// The record of an identity. All its incarnations have the same data id, so it is written once.

const maxReason = 1000 // bytes kept of the reason why a node was refused

// record is the record of an Identity.
type record struct{ *Identity }

// Code implements codec.Record.
func (r record) Code(c *codec.Coder) {
	i := r.Identity
	c.Format(byte(codec.Format1))
	c.Fixed(i.self.Data[:])
	c.Bool(&i.admitted)
	codec.List(c, &i.incarnations, 9, codec.Unbounded, func(c *codec.Coder, l *Incarnation) {
		l.codeWithoutData(c)
		if c.Reading() {
			l.Data = i.self.Data
			i.self = *l
		}
	})
	r.codePeers(c)
	i.addresses.Code(c)
	r.codeRefusal(c)
}

func (l *Incarnation) codeWithoutData(c *codec.Coder) {
	c.Uint(&l.Number)
	c.Word(&l.Boot)
}

// codePeers is the list of known peers in order of their ids.
func (r record) codePeers(c *codec.Coder) {
	var ids []topology.NodeID
	for id := range r.peers { // order: sorted below
		ids = append(ids, id)
	}
	slices.Sort(ids)
	codec.List(c, &ids, 27, codec.Unbounded, func(c *codec.Coder, id *topology.NodeID) {
		codec.ID(c, id)
		if c.Reading() {
			r.peers[*id] = &knownPeer{}
		}
		p := r.peers[*id]
		c.Fixed(p.incarnation.Data[:])
		p.incarnation.codeWithoutData(c)
		c.Uint(&p.knows)
		c.Bool(&p.admits)
	})
}

// codeRefusal is the reason why the node must not run: its kind, 0 if there is none, and its text.
func (r record) codeRefusal(c *codec.Coder) {
	kinds := [...]error{nil, ErrRolledBack, ErrForgotten}
	kind, text := byte(0), ""
	if r.refused != nil {
		kind, text = 1, r.refused.Error()
		if errors.Is(r.refused, ErrForgotten) {
			kind = 2
		}
		text = text[:min(len(text), maxReason)]
	}
	c.Byte(&kind)
	switch {
	case int(kind) >= len(kinds):
		c.Fail(codec.ErrNumber)
	case kind > 0:
		if c.String(&text); c.Reading() {
			r.refused = refusal{kinds[kind], text}
		}
	}
}

// refusal is the reason why a node must not run, as it was stored.
type refusal struct {
	error
	text string
}

func (r refusal) Error() string { return r.text }
func (r refusal) Unwrap() error { return r.error }
