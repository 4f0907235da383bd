package identity

import (
	"errors"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/topology"
)

// The stored form of an identity. All its incarnations share one data id, which is written once.

const maxReason = 1000 // bytes kept of the reason why a node was fenced

// record encodes and decodes an Identity.
type record struct{ *Identity }

// Code implements codec.Record.
func (r record) Code(c *codec.Coder) {
	i := r.Identity
	declaredLost := c.Extension(codec.FormatRecovery, errors.Is(i.fenced, ErrDeclaredLost))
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
	r.codeFence(c)
	if errors.Is(i.fenced, ErrDeclaredLost) != declaredLost {
		c.Fail(codec.ErrNumber)
	}
}

func (l *Incarnation) codeWithoutData(c *codec.Coder) {
	c.Uint(&l.Number)
	c.Word(&l.Boot)
}

// codePeers codes the known peers in order of their ids.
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

// codeFence codes why the node is fenced: the kind of error, 0 for none, and its text.
func (r record) codeFence(c *codec.Coder) {
	kinds := [...]error{nil, ErrRolledBack, ErrDataLost, ErrDeclaredLost}
	kind := byte(0)
	text := ""
	if r.fenced != nil {
		kind = byte(max(1, slices.IndexFunc(kinds[:], func(k error) bool { return errors.Is(r.fenced, k) })))
		text = r.fenced.Error()
		text = text[:min(len(text), maxReason)]
	}

	c.Byte(&kind)
	switch {
	case int(kind) >= len(kinds):
		c.Fail(codec.ErrNumber)
	case kind > 0:
		c.String(&text)
		if c.Reading() {
			r.fenced = fenceError{kinds[kind], text}
		}
	}
}

// fenceError is a stored error that fences the node.
type fenceError struct {
	error
	text string
}

func (r fenceError) Error() string { return r.text }
func (r fenceError) Unwrap() error { return r.error }
