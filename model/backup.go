package model

import "sqsd/wire"

// Archive is what an archive of all shards holds.
type Archive struct {
	Name string
	// Cut is the place of each shard, by its number. What other shards did after it has had no effect there.
	Cut    []Position
	Queues []ArchivedQueue // of one shard after the other, in order of name
	// Stored are the messages of the queues, in the same order. Moving are those that were on their way between shards.
	Stored, Moving []ArchivedMessage
}

// ArchivedQueue is a queue in an archive.
type ArchivedQueue struct {
	Name             string
	Attributes, Tags wire.Pairs
}

// ArchivedMessage is a message in an archive.
type ArchivedMessage struct {
	ArchivedState
	Attributes, System wire.MessageAttributes
}

// ArchivedState is all of an archived message that can be compared at once.
type ArchivedState struct {
	Queue, ID       string
	Sent, Due       wire.Time // Due is the end of its delay; 0 if that is over
	FirstSent       wire.Time // if that was before Sent
	FirstReceived   wire.Time
	Receives        int
	Group           string
	DeduplicationID string
	Sender          string
	DeadLetterOf    string // a queue
	Body            string
}

// Repair is what a node alone holds after its state could not be read in parts and was made anew.
type Repair struct {
	Archive
	// Unreadable are the beginnings of the bodies that could not be read.
	Unreadable []string
	// Forgotten says that queues were hit of which nobody can tell how many messages they had, or what was deleted last. Or the log has
	// entries that were passed over. The next one of their leader says so, but there may be none if another node leads since.
	Forgotten bool
}
