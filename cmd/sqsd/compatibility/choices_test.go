package compatibility

// choices maps each behaviour that SQS leaves open, from the last table of docs/reference/sqs-semantics.md, to its tests. Scripts cite the
// rows.
var choices = map[string][]ref{
	"1":  {script("handles")},
	"2":  {script("handles"), "cmd/sqsd/e2e TestErrors/JSON/ChangeMessageVisibility/InvalidParameterValue/received_again"},
	"3":  {script("fifo-handles"), "cmd/sqsd/e2e TestErrors/JSON/DeleteMessage/InvalidParameterValue/expired_in_a_FIFO_queue"},
	"5":  {script("recreate"), "cmd/sqsd/e2e TestHandleOfADeletedQueueGivesQueueDoesNotExist"},
	"6":  {script("visibility")},
	"7":  {script("visibility"), script("fifo-visibility")},
	"8":  {script("visibility")},
	"9":  {script("recreate"), script("purge"), "cmd/sqsd/e2e TestDeletedQueueAndPurgeWindowsCanBeSwitchedOff"},
	"10": {script("tags")},
	"11": {
		script("redrive-policy"), script("create-again"), "wire TestDifferingAttribute",
		"wire TestSamePolicy",
		"wire TestRedrivePoliciesCompareAsJSON",
	},
	"12": {"wire/httpapi TestRejections/JSON/SendMessageBatch"},
	"15": {script("fifo-dedup"), "cmd/sqsd/e2e TestDuplicateSendReturnsTheDigestOfItsOwnBody"},
	"16": {script("fifo-dedup")},
	"17": {script("fifo-dedup-scope")},
	"18": {script("fifo-dedup")},
	"19": {script("fifo-dedup")},
	"20": {script("fifo-order")},
	"21": {script("fifo-attempt")},
	"22": {script("fifo-delay")},
	"23": {script("fifo-retention")},
	"24": {script("fifo-order")},
	"25": {script("delay"), script("visibility")},
	"26": {script("fair"), "node/queue TestSpecFairQueues"},
	"27": {script("dlq-local"), script("dlq-transfer"), "cmd/sqsd/e2e TestDeadLetterArrivesBeforeTheReceiveReturns"},
	"28": {
		script("dlq-missing"), script("dlq-refused"), script("dlq-denied"),
		"cmd/sqsd/e2e TestMessageStaysInSourceQueueWhileDeadLetterMoveIsDenied",
	},
	"29": {script("dlq-local")},
	"31": {script("move-task"), script("move-task-fifo")},
	"33": {script("move-task")},
	"37": {"wire TestMalformedTraceHeaderIsDropped", "cmd/sqsd/e2e TestNumbersAndTraceHeadersRoundTripAsInAWS"},
	"39": {"wire TestIntegersInJSON", "wire/httpapi TestRejections/JSON/SendMessage/MalformedInput/protocol:_number_for_a_string"},
	"40": {"wire TestJSONIgnoresNullAndUnknown"},
	"41": {"cmd/sqsd/e2e TestTenMaximumSizeMessagesFitInOneResponse"},
	"42": {
		"wire/httpapi TestCommonRejections/JSON/SendMessage/AWS.SimpleQueueService.NonExistentQueue/no_QueueUrl",
		"wire/httpapi TestCommonRejections/Query/SendMessage/InvalidAddress/no_QueueUrl",
	},
	"43": {"wire/httpapi TestQueueURLBase", "cmd/sqsd/e2e TestQueueURLsBeginWithThePublicURL"},
	"48": {"cmd/sqsd/e2e TestErrorsWithoutALeader", "cmd/sqsd/e2e TestShutdownEndsLongPollsWithEmptyResponse"},
	"49": {"cmd/sqsd/internal/server/eventloop TestFullDiskStopsTheNodeAndAcknowledgesNothing"},
	"50": {
		script("attributes"), "wire TestQueueAttributeValues/KmsMasterKeyId",
		"wire TestKMSKeyConflictsWithManagedSSE",
	},
	"51": {
		script("permissions"), "wire TestPolicyIsStoredVerbatim", "node/access/iam TestDecisionsMatchAWSDocumentation",
		"node/access/iam TestUnsupportedPolicyIsRejected", "cmd/sqsd/e2e TestQueuePolicyAppliesOnEveryNodeOnceAcknowledged",
	},
	"52": {
		"wire TestPageTokenFormat", "wire/httpapi TestListQueuesPagination",
		"wire/httpapi TestRejections/JSON/ListQueues/InvalidParameterValue/list:_bad_token",
	},
	"54": {script("retention")},
	"55": {script("throttle")},
}

// script returns the test that runs a script of package queue.
func script(name string) ref { return "node/queue TestScripts/" + ref(name) }
