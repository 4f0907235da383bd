package queue

import (
	"pgregory.net/rapid"

	"sqsd/wire"
)

// discard deletes some peeked messages. It names a few of them twice, or with the ID of another message.
func (p *pair) discard(t *rapid.T) {
	p.begin(t)
	req := &wire.PeekRequest{QueueRef: p.queueRef(t), MaxResults: wire.Int(wire.MaxPeekResults)}
	result := p.both[0].Read(req)
	page, ok := result.Response.(*wire.PeekResponse)
	if !ok || len(page.Messages) == 0 {
		return
	}
	p.step(t, req, result)
	cmd := &wire.DiscardRequest{QueueRef: req.QueueRef}
	for _, m := range rapid.SliceOfN(rapid.SampledFrom(page.Messages), 1, 4).Draw(t, "messages") {
		if rapid.IntRange(0, 5).Draw(t, "wrong ID") == 5 {
			m.Message.MessageID = page.Messages[0].Message.MessageID
		}
		cmd.Messages = append(cmd.Messages, wire.MessageRef{Position: m.Position, ID: m.Message.MessageID})
	}
	p.applyInEntry(t, cmd)
}
