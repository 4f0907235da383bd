package queue

// A format may change what a command does. An entry keeps the results of the format that it was written in, so that all replicas and
// later restarts agree about it. Whatever depends on that asks isSince.
const (
	// secondFormat applies changed attributes in steps, see step.go, and lets a move task have several messages of a group on their way to
	// another shard. CreateQueue compares tags, and policies by meaning, and a permission may be added to a policy with more conditions.
	// A dead letter that is too old for its new queue counts as expired there. FIFO batches, repeated receives, handles of deleted queues,
	// denied dead letters and move tasks are answered as AWS does.
	secondFormat byte = 2
	// thirdFormat has the record of nodes, and splits. Old deduplication ids are deleted a few at a time, see dedup.go. A step
	// expires fewer messages that have groups.
	thirdFormat byte = 3
)

// isSince says whether the entry that is being applied has a format or a newer one.
func (m *Machine) isSince(format byte) bool { return m.format >= format }
