package event

import (
	"fmt"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Chunk is a chunk of a snapshot that a leader sends.
type Chunk struct {
	Replica
	To     topology.NodeID
	Number uint64
}

// ReadChunk returns false for a frame that is no chunk.
func ReadChunk(sender Replica, to topology.NodeID, frame []byte) (Chunk, bool) {
	const chunkKind = 10 // part of the wire format
	if len(frame) < 2 || frame[1] != chunkKind {
		return Chunk{}, false
	}

	c := Chunk{Replica: sender, To: to}
	text, _ := replica.DescribeFrame(frame)
	if _, err := fmt.Sscanf(text, "snapshot chunk %d", &c.Number); err != nil {
		panic(fmt.Sprintf("cannot read the number of a chunk in %q: %v", text, err))
	}
	return c, true
}
