package wire

// These are the reasons for ServiceUnavailable. Their comments are the causes in docs/reference/errors.md: after a change, run
// go test ./wire -run Reason -rewrite.
const (
	// UnknownReason stands for any other error. The request may have been executed.
	UnknownReason Reason = iota

	ReasonLogBacklog     // Writes outpace the leader's disk, CPU or link.
	ReasonSendWindow     // Sends through this node outpace the shard's leader, or there is none.
	ReasonPublishWindow  // Publishes through this node outpace the shard's leader, or there is none.
	ReasonDeliveryWindow // Publishes outpace the subscribers' shards.
	ReasonResponseWindow // Consumers read slowly, or the leader's link or disk is saturated.
	ReasonRequestMemory  // Large requests have used up their part of the node's memory budget.
	ReasonFilterMemory   // The node's CPU cannot keep up with filtering large messages.
	ReasonSearchLimit    // Too many operators' searches or listings run at once.
	ReasonWaitAbandoned  // The client closed its connection before the request was admitted.
	ReasonOtherOverload  // Any other overload, such as one that a newer node reports.

	ReasonQueueSizeLimit    // The queue has reached its size limit.
	ReasonDeadLetterLimit   // The queue's dead-letter queue has reached its size limit.
	ReasonSubscriberLimit   // A queue that would store a copy of the message has reached twice its size limit.
	ReasonByteQuota         // The queues with the name's prefix hold as many bytes as their quota allows.
	ReasonQueueQuota        // The name's prefix has as many queues and topics as its quota allows.
	ReasonLowDiskSpace      // Too few of the shard's nodes have free disk space.
	ReasonPendingDeliveries // A subscriber's shard is down, low on disk space or far behind.
	ReasonSplitThrottle     // A split throttles the queue so that its copy can finish.
	ReasonClientShare       // One access key or address holds too many of the node's connections.
	ReasonConnectionLimit   // The node has evicted the connection to stay within --max-connections.
	ReasonStarting          // The node is joining its cluster or opening its stores.
	ReasonShuttingDown      // The node began to stop while the request waited for admission.
	ReasonNodeSettings      // The node's settings, keys or clock are unconfirmed or differ from the cluster's. Try another node.
	ReasonUsersTimeout      // Shard 0, which stores the users and their keys, did not respond.
	ReasonUnknownShard      // A split has moved the queue to a shard that this node has yet to open.
	ReasonNoReplica         // The node is not yet, or no longer, able to serve the shard.
	ReasonNeedsUpgrade      // The action needs a newer data format than the shard has.
	ReasonAwaitsImport      // A recovery has restarted the shard empty.
	ReasonFiltersChanging   // The topic's filter policies changed repeatedly during the Publish.
	ReasonUnsupportedFilter // A filter policy needs a newer release than this node runs.
	ReasonFilteringCanceled // The Publish was canceled while its filters were evaluated.
	ReasonImportGap         // Import: a part of the backup arrived without its predecessor. Earlier parts stay imported.
	ReasonPreviewTimeout    // Console: selecting the messages took too long.
	ReasonInjectedFault     // Test mode: the fault was injected.

	ReasonLeaderTimeout      // The shard is failing over, or has lost its quorum.
	ReasonRequestTimeout     // The request's deadline passed before the shard responded.
	ReasonDisconnected       // The client closed its connection during the request.
	ReasonNodeStopped        // The node stopped during the request.
	ReasonSnapshotInstalled  // The leader was replaced and fell far behind during the request.
	ReasonReplicaRemoved     // The leader left the shard during the request.
	ReasonMissingKey         // A receive took messages that this node cannot decrypt, and tried to release them. Try another node.
	ReasonUndecryptable      // A key is missing or wrong. The messages that a receive took return after their visibility timeout.
	ReasonSurveyFailed       // Import, backup: a shard did not report its current state.
	ReasonUnknownSubscribers // Import: the topics could not be listed.
	ReasonConsoleTimeout     // Console: the shard did not respond in time.
	ReasonTestDisconnected   // Test mode: the client closed its connection during the request.
	ReasonTestServerStopped  // Test mode: the server was stopped or reset during the request.
)

// reasons has each reason's outcome and text. The first match applies.
//
// The texts are a protocol and never change, because frames carry only an error's code and text.
var reasons = [...]reasonInfo{
	ReasonLogBacklog: {shed, overloaded("too many requests are waiting to be written to the log")},
	ReasonSendWindow: {shed, overloaded("sends arrive faster than the leader of %s stores them, or the shard has no leader")},
	ReasonPublishWindow: {shed,
		overloaded("messages are published faster than the leader of %s delivers their copies, or the shard has no leader")},
	ReasonDeliveryWindow: {shed, overloaded("messages are published faster than their copies can be delivered")},
	ReasonResponseWindow: {shed, overloaded("consumers ask for messages faster than the responses can be delivered")},
	ReasonRequestMemory:  {shed, overloaded("too many large requests are in progress")},
	ReasonFilterMemory:   {shed, overloaded("messages are published faster than their filters can be evaluated")},
	ReasonSearchLimit:    {shed, overloaded("too many searches or listings are in progress on this node")},
	ReasonWaitAbandoned:  {shed, overloaded("the client disconnected while it waited")},
	ReasonOtherOverload:  {shed, "The service is overloaded: %s"},

	ReasonQueueSizeLimit: {rejected,
		notAvailable("queue %s holds about %d bytes and has reached its limit of %d, so sends are rejected until messages are deleted; " +
			"the tag " + SizeLimitTag + " changes the limit")},
	ReasonDeadLetterLimit: {rejected,
		notAvailable("dead-letter queue %s holds about %d bytes and its limit is %d, so sends to queue %s are rejected until dead letters " +
			"are redriven or deleted")},
	ReasonSubscriberLimit: {rejected,
		notAvailable("queue %s has reached twice its limit of %d bytes, so topic %s rejects messages until that queue shrinks; consume " +
			"its messages, raise its tag " + SizeLimitTag + ", or give the subscription a dead-letter queue that has room")},
	ReasonByteQuota: {rejected,
		notAvailable("the quota for %s allows %d bytes and its queues hold about %d, so sends are rejected until messages are deleted; " +
			"an administrator can raise it with sqsd quota set")},
	ReasonQueueQuota: {rejected,
		notAvailable("the quota for %s allows %d queues and topics, so none can be created until some are deleted; " +
			"an administrator can raise it with sqsd quota set")},
	ReasonLowDiskSpace: {rejected,
		notAvailable("node %d is low on disk space, so sends are rejected until messages are deleted; receives and deletes still work")},
	ReasonPendingDeliveries: {rejected,
		notAvailable("%d deliveries are waiting for shard %d, so topic %s rejects messages until it catches up; run sqsd status")},
	ReasonSplitThrottle: {rejected,
		notAvailable("the queue is moving to a new shard, and sends outpace its copy: slow down, or raise --move-rate")},
	ReasonClientShare:     {rejected, "Client %s exceeds its share of concurrent requests. Reduce its concurrency and retry."},
	ReasonConnectionLimit: {rejected, "The connection was closed because the server reached its connection limit. Retry."},
	ReasonStarting:        {rejected, "this node has not finished starting; the request was not executed"},
	ReasonShuttingDown:    {rejected, "The node is shutting down. The request was not executed; retry."},
	ReasonNodeSettings:    {rejected, notAvailable("%v. The request was not executed")},
	ReasonUsersTimeout:    {rejected, notAvailable("timed out reading the user database")},
	ReasonUnknownShard:    {rejected, notAvailable("this node does not know the queue's shard yet")},
	ReasonNoReplica:       {rejected, notAvailable("this node has not opened its replica of %s")},
	ReasonNeedsUpgrade:    {rejected, notAvailable("this action is available once all nodes are upgraded")},
	ReasonAwaitsImport: {rejected,
		notAvailable("shard %d has lost all its replicas and waits for the import of a backup. Run sqsd import --shard %d FILE, or give its " +
			"data up with sqsd recover --no-backup")},
	ReasonFiltersChanging:   {rejected, "The topic's filter policies keep changing. The message was not published; retry."},
	ReasonUnsupportedFilter: {rejected, "This node cannot evaluate a filter policy of the topic: %v. Upgrade it."},
	ReasonFilteringCanceled: {rejected, "The request was canceled. The message was not published."},
	ReasonImportGap:         {rejected, notAvailable("the shard lacks an earlier part of this import: run the import again")},
	ReasonPreviewTimeout:    {rejected, "The queue has too many messages to filter here. Use the sqsd queue commands."},
	ReasonInjectedFault:     {rejected, "The request failed. Retry it."},

	ReasonLeaderTimeout: {uncertain,
		notAvailable("timed out waiting for the leader of shard %d; the request may have been executed. If this persists, run sqsd status")},
	ReasonRequestTimeout:    {uncertain, notAvailable("the request timed out and may have been executed")},
	ReasonDisconnected:      {uncertain, notAvailable("the client disconnected")},
	ReasonNodeStopped:       {uncertain, notAvailable("this node has stopped")},
	ReasonSnapshotInstalled: {uncertain, notAvailable("the outcome is unknown because the replica was restored from a snapshot")},
	ReasonReplicaRemoved:    {uncertain, notAvailable("the outcome is unknown because the replica was removed from its shard")},
	ReasonMissingKey: {uncertain,
		notAvailable("this node lacks the cluster's encryption key %s: give it the --encryption-keys file of its peers")},
	ReasonUndecryptable:      {uncertain, "Message %s cannot be decrypted: %v."},
	ReasonSurveyFailed:       {uncertain, "The leader of shard %d did not respond. Run sqsd status."},
	ReasonUnknownSubscribers: {uncertain, "No shard can resume until all subscriptions are known: %v. Run sqsd status."},
	ReasonConsoleTimeout:     {uncertain, "The shard currently has no leader, or is overloaded."},
	ReasonTestDisconnected:   {uncertain, "The client disconnected."},
	ReasonTestServerStopped:  {uncertain, "The server has stopped or was reset."},
}

func notAvailable(why string) string { return "The service is not available: " + why + "." }

// overloaded adds the prefix by which docs/deploy/haproxy.cfg recognizes a response that it must not retry.
func overloaded(why string) string {
	return "The service is overloaded: " + why + ". The request was not executed and nothing was stored; retry later."
}
