//go:build interop

package interop

import (
	"fmt"
	"slices"
	"testing"
)

// actions are all actions of the API.
var actions = []string{
	"AddPermission", "CancelMessageMoveTask", "ChangeMessageVisibility", "ChangeMessageVisibilityBatch", "CreateQueue",
	"DeleteMessage", "DeleteMessageBatch", "DeleteQueue", "GetQueueAttributes", "GetQueueUrl",
	"ListDeadLetterSourceQueues", "ListMessageMoveTasks", "ListQueueTags", "ListQueues", "PurgeQueue", "ReceiveMessage",
	"RemovePermission", "SendMessage", "SendMessageBatch", "SetQueueAttributes", "StartMessageMoveTask", "TagQueue",
	"UntagQueue",
}

// exceptions lists the legacy codes of the errors that every session provokes and checks by type.
var exceptions = []string{
	"AWS.SimpleQueueService.BatchEntryIdsNotDistinct", "AWS.SimpleQueueService.BatchRequestTooLong",
	"AWS.SimpleQueueService.EmptyBatchRequest", "AWS.SimpleQueueService.InvalidBatchEntryId",
	"AWS.SimpleQueueService.NonExistentQueue", "AWS.SimpleQueueService.PurgeQueueInProgress",
	"AWS.SimpleQueueService.QueueDeletedRecently", "AWS.SimpleQueueService.TooManyEntriesInBatchRequest",
	"AWS.SimpleQueueService.UnsupportedOperation", "InvalidAttributeName", "InvalidAttributeValue", "InvalidClientTokenId",
	"InvalidMessageContents", "InvalidParameterValue", "MissingParameter", "OverLimit", "QueueAlreadyExists",
	"ReceiptHandleIsInvalid", "ResourceNotFoundException", "SignatureDoesNotMatch",
}

// expectEverything fails the test unless the client called every action successfully, used no other protocol, and got every expected error.
func (r *recorder) expectEverything(t *testing.T, protocol string) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, action := range actions {
		if !slices.Contains(r.succeeded[protocol], action) {
			t.Errorf("%s was not called over %s with success", action, protocol)
		}
	}
	for other := range r.succeeded {
		if other != protocol {
			t.Errorf("%v was called over %s", r.succeeded[other], other)
		}
	}
	for _, code := range exceptions {
		if !slices.Contains(r.refused, code) {
			t.Errorf("no call failed with %s", code)
		}
	}
}

// covered summarizes the client's coverage.
func (r *recorder) covered(protocol string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if protocol == "" {
		return ""
	}
	return fmt.Sprintf("%d actions over %s, %d kinds of error", len(r.succeeded[protocol]), protocol, len(r.refused))
}
