package queue

// A format may change what a command does. Each entry is applied by the rules of the format that it was written in, so that all replicas,
// and every later replay, get the same result. Code whose behavior depends on the format calls isSince.
const (
	// secondFormat applies attribute changes in steps (step.go) and lets a move task have several messages of one group in transfer.
	// CreateQueue compares tags, and compares policies by meaning. A permission can be added to a policy with more conditions. A dead letter
	// that is too old for its new queue counts as expired there. FIFO batches, retried receives, handles of deleted queues, denied dead
	// letters and move tasks get the same responses as on AWS.
	secondFormat byte = 2
	// thirdFormat adds the node registry and shard splits. It deletes expired deduplication IDs a few at a time (dedup.go), and expires
	// fewer grouped messages in one step.
	thirdFormat byte = 3
	// fourthFormat replicates the account and region (namespace.go), derives the tokens of receipt handles (handle.go), keeps a checksum
	// (checksum.go), tracks the size of queues (size.go), and adds recovery (recovery.go), deletion by position (discard.go) and
	// topics (topic.go).
	fourthFormat byte = 4
)

// isSince says whether the entry that is being applied has a format or a newer one.
func (m *Machine) isSince(format byte) bool { return m.format >= format }
