package backup

import (
	"context"
	"io"
	"slices"

	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

// This file keeps the Go API of release 0.3.0 working.

// Send is [SendPart] for backups up to format 2.
//
// Deprecated: Use [SendPart].
func Send(out io.Writer, in io.Reader, all []*queue.Machine, sends bool) error {
	return SendPart(out, in, all, Options{Sends: sends})
}

// EncryptFunc adapts a function to [Keys].
//
// Deprecated: Implement [Keys], so that a restore can verify encrypted messages.
type EncryptFunc func(wire.Request) wire.Request

// Encrypt calls f.
func (f EncryptFunc) Encrypt(req wire.Request) wire.Request { return f(req) }

// Verify accepts every body, because f cannot decrypt.
func (EncryptFunc) Verify(string) error { return nil }

// adapt derives the current fields from the older ones. It takes the selected shards to be the waiting ones.
func (c *Cluster) adapt(s Selection) {
	c.Settled = max(c.Shards, c.AllShards)
	c.Keys = EncryptFunc(c.Encrypt)
	format := codec.FormatRegistry
	if c.TakesSends {
		format = codec.FormatDedupImport
	}

	c.Survey = func(context.Context) ([]node.Status, error) {
		all := make([]node.Status, c.Settled)
		for i := range node.ShardID(c.Settled) {
			all[i].Shard = i
			all[i].Format = format
			all[i].AwaitsImport = slices.Contains(s.Shards, i)
		}
		return all, nil
	}

	c.Topics = func(context.Context) ([]queue.TopicStatus, error) { return nil, nil }
	c.BlockedNames = func(context.Context) map[string]wire.Time { return nil }

	c.Execute = func(ctx context.Context, req wire.Request) (res node.Result) {
		res.Response, res.Err = c.Do(ctx, req)
		res.At.Shard = node.OwnerOf(req.Resource().Key(), c.Shards, c.Settled)
		return res
	}

	c.DoIn = func(ctx context.Context, shard node.ShardID, cmd wire.Request) (wire.Response, *wire.Error) {
		if _, resumes := cmd.(*queue.ResumeCommand); !resumes {
			return c.DoWithRetry(ctx, shard, cmd)
		}
		if err := c.Resume(ctx, []node.ShardID{shard}); err != nil {
			return nil, wire.Errorf(wire.ServiceUnavailable, "%v", err)
		}
		return nil, nil
	}
}
