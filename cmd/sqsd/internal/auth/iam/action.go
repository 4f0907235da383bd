package iam

import (
	"strings"

	"sqsd/wire"
)

// permissions are the actions that policies can speak of: those of the API, without batches.
var permissions = wire.PermissionNames()

// Need is the permission for an action on a queue, which has no name if the action is about no single one.
type Need struct{ Action, Queue string }

// NeedOf is what a request needs. A batch needs the permission for a single message. Whoever looks at messages must be allowed to
// receive them.
func NeedOf(req wire.Request) Need {
	if _, ok := req.(*wire.PeekRequest); ok {
		return Need{"ReceiveMessage", req.Queue()}
	}
	return Need{strings.TrimSuffix(req.Action(), "Batch"), req.Queue()}
}

// NeedsFor are all permissions for an action on a queue. A move task needs several at its source ("Amazon SQS API permissions:
// Actions and resource reference").
func NeedsFor(action, queue string) []Need {
	all := []Need{{strings.TrimSuffix(action, "Batch"), queue}}
	if strings.Contains(action, "MessageMoveTask") {
		all = append(all, Need{"ReceiveMessage", queue}, Need{"DeleteMessage", queue}, Need{"GetQueueAttributes", queue})
	}
	return all
}

// Needs are all permissions for a request that needs several, or that makes its node look at other queues before its own one is
// asked. For others there are none: [NeedOf] says it all. A move without destination needs SendMessage for the queues that its
// messages came from, too.
func Needs(req wire.Request) []Need {
	switch req := req.(type) {
	case *wire.CreateQueueRequest:
		if len(req.Tags) > 0 {
			return append(needsOf(req), Need{"TagQueue", req.QueueName})
		}
		if redrives(req.Attributes) {
			return needsOf(req)
		}
	case *wire.SetQueueAttributesRequest:
		if redrives(req.Attributes) {
			return needsOf(req)
		}
	case *wire.StartMessageMoveTaskRequest:
		if req.Destination != "" {
			return append(needsOf(req), Need{"SendMessage", req.Destination})
		}
		return needsOf(req)
	case *wire.ListDeadLetterSourceQueuesRequest, *wire.ListMessageMoveTasksRequest, *wire.CancelMessageMoveTaskRequest:
		return needsOf(req)
	}
	return nil
}

func needsOf(req wire.Request) []Need { return NeedsFor(req.Action(), req.Queue()) }

func redrives(attributes wire.Pairs) bool {
	policy, _ := attributes.Get(wire.AttrRedrivePolicy)
	return policy != ""
}
