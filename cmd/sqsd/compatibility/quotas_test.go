package compatibility

import "testing"

// quotas are the rows of the limits in docs/reference/compatibility.md, with the tests that show them.
var quotas = map[string][]ref{
	"queue name":         {"wire/httpapi TestQuotas/queue_name"},
	"message size":       {"wire/httpapi TestQuotas/message_size", "node/queue TestScripts/batches"},
	"batch":              {"wire/httpapi TestQuotas/batch"},
	"message attributes": {"wire/httpapi TestQuotas/message_attributes"},
	"message group id, dedup id, receive attempt id": {"wire/httpapi TestQuotas/message_group_id,_dedup_id,_receive_attempt_id"},
	"receipt handle, message id": {
		"wire/httpapi TestQuotas/receipt_handle", "cmd/sqsd/e2e TestMessageIDsAndReceiptHandlesAreWithinTheirQuotas",
	},
	"delay": {"wire/httpapi TestQuotas/delay"},
	"retention": {
		"wire/httpapi TestQuotas/retention", "wire TestDefaultAttributesStandard", "node/queue TestScripts/retention",
	},
	"visibility timeout": {"wire/httpapi TestQuotas/visibility_timeout", "wire TestDefaultAttributesStandard",
		"node/queue TestScripts/visibility", "node/queue TestScripts/fifo-visibility"},
	"long poll":            {"wire/httpapi TestQuotas/long_poll"},
	"messages per receive": {"wire/httpapi TestQuotas/messages_per_receive", "node/queue TestScripts/visibility"},
	"in flight, standard": {"node/queue TestQuotas/in_flight,_standard", "node/queue TestScripts/inflight",
		"cmd/sqsd/e2e TestErrorsAtTheInFlightLimit"},
	"in flight, FIFO": {
		"node/queue TestQuotas/in_flight,_FIFO", "node/queue TestScripts/fifo-visibility",
	},
	"queues": {"node/queue TestQuotas/queues"},
	"stored messages, message groups": {
		"node/queue TestQuotas", "node/queue TestScripts/backlog", "node/queue TestScripts/fifo-many-groups",
	},
	"FIFO dedup window, receive attempt window": {"node/queue TestScripts/fifo-dedup", "node/queue TestScripts/fifo-attempt"},
	"FIFO rate, normal mode":                    {"node/queue TestQuotas/FIFO_rate"},
	"high-throughput FIFO":                      {"node/queue TestQuotas/FIFO_rate", "wire TestFIFOAttributePairs"},
	"ListQueues, ListDeadLetterSourceQueues page": {
		"wire/httpapi TestQuotas/ListQueues,_ListDeadLetterSourceQueues_page", "cmd/sqsd/e2e TestListingPageHasAtMost1000Queues",
	},
	"purge interval, delete-recreate interval": {
		"node/queue TestScripts/purge", "node/queue TestScripts/recreate", "cmd/sqsd/e2e TestDeletedQueueAndPurgeWindowsAreOnByDefault",
		"cmd/sqsd/e2e TestDeletedQueueAndPurgeWindowsCanBeSwitchedOff"},
	"maxReceiveCount":    {"wire/httpapi TestQuotas/maxReceiveCount"},
	"sourceQueueArns":    {"wire/httpapi TestQuotas/sourceQueueArns"},
	"policy":             {"wire/httpapi TestQuotas/policy", "wire TestAddPermissionLimits"},
	"permission label":   {"wire/httpapi TestQuotas/permission_label"},
	"tags":               {"wire/httpapi TestQuotas/tags", "node/queue TestScripts/tags", "node/queue TestQuotas/tagging_calls"},
	"move task":          {"wire/httpapi TestQuotas/move_task", "node/queue TestScripts/move-task", "node/queue TestQuotas/move_tasks"},
	"KMS data key reuse": {"wire/httpapi TestQuotas/KMS_data_key_reuse"},
	"clock skew": {
		"wire/sigv4 TestClockSkewAtLimit", "wire/sigv4 TestSignatureRejections/JSON/SignatureDoesNotMatch/clock_skew,_old",
		"wire/sigv4 TestSignatureRejections/JSON/SignatureDoesNotMatch/clock_skew,_ahead",
		"cmd/sqsd/e2e TestSignaturesWithExcessiveClockSkewAreRejected"},
}

func checkQuotas(t *testing.T, found evidence) {
	t.Helper()
	checkRows(t, found, "", quotas, table(t, "reference/compatibility.md", "| limit | AWS | sqsd |"))
	for name, tests := range quotas {
		for _, r := range tests {
			if path, _ := r.split(); path == "wire/httpapi" && r.function() == "TestQuotas" {
				found.need(t, name, r+"/accepted/JSON", r+"/accepted/Query", r+"/rejected/JSON", r+"/rejected/Query")
			}
		}
	}
}
