package encrypt

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"sqsd/node/queue"
	"sqsd/node/settings"
	"sqsd/wire"
)

// The key file only supplies keys. The cluster decides which of them to use, so a node never writes a message that its peers cannot read.

// cluster connects a node's keys to the cluster's settings. It is nil if there is no node.
type cluster struct {
	*settings.Agreement
	held   map[string]*key // all keys that were ever loaded, by ID; used only in the agreement's callbacks, which are serialized
	choice atomic.Pointer[choice]
}

// choice has the keys that the cluster uses, as far as this node holds them.
type choice struct {
	active, dedup *key
	all           []*key
}

func newCluster(agreement *settings.Agreement) *cluster {
	if agreement == nil {
		return nil
	}
	c := &cluster{Agreement: agreement, held: map[string]*key{}}
	c.choice.Store(&choice{})
	agreement.Observe(c.choose)
	return c
}

// vote makes a version of the key file this node's vote.
func (c *cluster) vote(r *ring) {
	if c == nil {
		return
	}
	c.Configure(func(own *settings.Local) {
		own.Keys = nil
		own.ActiveKey = r.activeKey().String()
		own.DedupKey = r.keys[0].String()
		for _, k := range r.keys {
			own.Keys = append(own.Keys, k.String())
			c.held[k.String()] = k
		}
		slices.Sort(own.Keys)
		own.RetiredKeys = slices.DeleteFunc(slices.Sorted(maps.Keys(c.held)), func(id string) bool { return slices.Contains(own.Keys, id) })
	})
}

func (c *cluster) choose(v *settings.View) {
	next := &choice{active: c.held[v.ActiveKey], dedup: c.held[v.DedupKey]}
	if next.active == nil && v.ActiveKey != settings.NoKey { // new sends are rejected, but those in progress must still be encrypted
		next.active = c.choice.Load().active
	}

	for _, id := range v.Keys {
		if k := c.held[id]; k != nil {
			next.all = append(next.all, k)
		}
	}
	c.choice.Store(next)
}

// chosen returns the keys to use.
func (r *ring) chosen() choice {
	if r.cluster == nil {
		return choice{active: r.activeKey()}
	}
	return *r.cluster.choice.Load()
}

// isForgotten reports whether the operator has given up a key.
func (c *cluster) isForgotten(id string) bool {
	return c != nil && slices.Contains(c.View().Own.ForgottenKeys, id)
}

// admit returns an error if this node lacks a key for a request.
func (c *cluster) admit(ctx context.Context, req wire.Request) (err *wire.Error) {
	if c == nil {
		return nil
	}
	if err := c.Admit(ctx, req); err != nil {
		return err
	}

	if keys := c.choice.Load(); keys.active != nil && keys.dedup == nil && wire.IsSend(req) && wire.IsFIFO(req.Resource().Name) {
		req.(wire.SendRequest).MapMessages(func(m *wire.NewMessage) {
			if isDeduplicatedByContent(m) {
				err = settings.Unavailable(settings.LacksKey(c.View().DedupKey))
			}
		})
	}
	return err
}

// leaveToPeers undoes a receive if it has a message that only other nodes can decrypt, so that it does not count towards dead-lettering.
// This node then takes no more messages until it has the key.
func (b *Backend) leaveToPeers(ctx context.Context, req *wire.ReceiveMessageRequest, got *wire.ReceiveMessageResponse) *wire.Error {
	r := b.Keys.ring.Load()
	for i := range got.Messages {
		id := r.missingKey(got.Messages[i].Body)
		if id == "" || r.cluster == nil || !slices.Contains(r.cluster.View().Keys, id) {
			continue
		}

		r.cluster.Configure(func(own *settings.Local) { own.NeededKey = id })
		_, _ = b.Backend.Do(context.WithoutCancel(ctx), queue.Release(req, got)) // if it fails, the visibility timeout returns the messages
		return wire.ReasonMissingKey.Err(id)
	}
	return nil
}
