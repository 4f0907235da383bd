package spec

import (
	"sqsd/model"
	"sqsd/wire"
)

// queueState is one incarnation of a queue.
type queueState struct {
	name       string
	origin     int        // identifies the incarnation in all shards, and in the copies that rollbacks make
	serial     int        // in the order of creation
	attributes wire.Pairs // those that can be set
	createdAt  wire.Time
	modifiedAt wire.Time
	purged     bool
	purgedAt   wire.Time
	tags       wire.Pairs
	messages   []*message  // what is stored, in send order
	positions  uint64      // how many were given to messages
	fifo       *fifoState  // nil for standard queues
	tasks      []*moveTask // the last ones from this queue, the newest at the end
	happened   model.Statistics
	stepping
	sizing
	handlesName bool // its handles tell whose they are: it was created since the second format

	// lastTurn says when each group was served last, by the number of the turn. Only groups with something to receive are in it,
	// and only once there was more than one group.
	takesTurns bool
	lastTurn   map[turnGroup]int
	turns      int
}

// fate is what became of a message.
type fate string

const (
	stored    fate = "stored"
	deleted   fate = "deleted"
	purged    fate = "purged"
	expired   fate = "expired"
	goneQueue fate = "in a deleted queue"
	redriven  fate = "in another queue"
)

// message is one message, stored or gone.
type message struct {
	queue     *queueState
	position  uint64 // in the order in which messages came to the queue, from 1 on
	id        string // starts with "unseen-" while it is not known
	content   *wire.NewMessage
	sender    string
	sentAt    wire.Time // from which its retention counts
	firstSent wire.Time // by a client, if that was before; only in a FIFO dead-letter queue
	cameAt    wire.Time // into the queue
	visibleAt wire.Time // hidden before
	receives  int
	firstAt   wire.Time // of the first delivery
	current   *delivery // the last one
	fate      fate
	fateAt    wire.Time
	// dedupID and sequence are empty in standard queues, except after a redrive from a FIFO queue before formatCopyRedrive.
	dedupID, sequence string
	delayed           bool   // its delay in a FIFO queue is not over
	moved             bool   // it came from another queue
	returned          bool   // another shard rejected it, or a release undid its delivery
	source            string // ARN of the queue whose dead letter it is
	deliverFirst      bool   // its dead-letter queue rejected it, so it is delivered once more
	sequenceFloor     string // the greatest sequence number when it was sent
	// oldHandleUse is what was last tried with an old handle, to explain what is wrong afterwards.
	oldHandleUse string
	disputed     bool // somebody has tried to delete it by an old handle
	moveDenied   bool // a move task lacked the permission to move it, and it has not been delivered since
}

// delivery is one receipt of a message.
type delivery struct {
	message *message
	at      wire.Time
	handle  string
	changed byte // format of the first entry that changed its visibility; 0 if none has
}
