package iam

import (
	"strings"

	"sqsd/wire"
)

// permissions are the actions that policies can name: those of the API, without the batch actions.
var permissions = wire.PermissionNames()

// sns prefixes the actions on topics, because some have the names of actions on queues.
const sns = "sns:"

// topicPermissions are the actions on topics, with that prefix.
var topicPermissions = onTopics(wire.TopicPermissionNames()...)

func onTopics(actions ...string) (all []string) {
	for _, name := range actions {
		all = append(all, sns+name)
	}
	return all
}

// Permission is the permission to perform an action on the queue or topic with a name. Name is empty for a listing.
type Permission struct {
	Action, Name string
	// Endpoint is the ARN of the queue that a Subscribe names, or [AnyEndpoint]. It is empty for other actions.
	Endpoint string
}

// AnyEndpoint asks whether a caller may be able to subscribe some queue: conditions on the endpoint are decided in the caller's favor.
const AnyEndpoint = "*"

// Resource returns the queue or topic.
func (p Permission) Resource() wire.Resource {
	if strings.HasPrefix(p.Action, sns) {
		return wire.Topic(p.Name)
	}
	return wire.Queue(p.Name)
}

// QualifiedAction returns the action as policies write it, such as sqs:SendMessage.
func (p Permission) QualifiedAction() string {
	if p.Resource().Kind == wire.TopicKind {
		return p.Action
	}
	return "sqs:" + p.Action
}

// PermissionOf returns the main permission of a request. A batch needs the permission of the single action.
func PermissionOf(req wire.Request) Permission {
	if req, ok := req.(*wire.SubscribeRequest); ok {
		region, account, queue, _ := wire.ParseARN(req.Endpoint) // any partition names the same queue, and must not evade a Deny
		return Permission{Action: sns + req.Action(), Name: req.Name, Endpoint: wire.QueueARN(region, account, queue)}
	}
	return mainPermission(req.Action(), req.Resource())
}

func mainPermission(action string, on wire.Resource) Permission {
	if extension, ok := wire.LookUpExtension(action); ok {
		action = extension.Permissions[0]
	}
	action = strings.TrimSuffix(action, "Batch")
	if on.Kind == wire.TopicKind {
		action = sns + action
	}
	return Permission{Action: action, Name: on.Name}
}

// PermissionsFor returns all permissions that an action needs.
func PermissionsFor(action string, on wire.Resource) []Permission {
	all := []Permission{mainPermission(action, on)}
	if action == "Subscribe" {
		all[0].Endpoint = AnyEndpoint
	}
	for _, also := range furtherPermissions(action) {
		all = append(all, Permission{Action: also, Name: on.Name})
	}
	return all
}

// furtherPermissions returns what an action needs on its queue besides its main permission. For move tasks, see "Amazon SQS API
// permissions: Actions and resource reference".
func furtherPermissions(action string) []string {
	if extension, ok := wire.LookUpExtension(action); ok {
		return extension.Permissions[1:]
	}
	if strings.Contains(action, "MessageMoveTask") {
		return []string{"ReceiveMessage", "DeleteMessage", "GetQueueAttributes"}
	}
	return nil
}

// PrecheckedPermissions returns the permissions that the receiving node must check, because the request needs several or reads other
// queues first. It is nil for all other requests. A move task without a destination also needs SendMessage on its source queues, which the
// caller must list.
func PrecheckedPermissions(req wire.Request) []Permission {
	switch req := req.(type) {
	case *wire.CreateQueueRequest:
		if len(req.Tags) > 0 {
			return append(permissionsOf(req), Permission{Action: "TagQueue", Name: req.QueueName})
		}
		if redrives(req.Attributes) {
			return permissionsOf(req)
		}
	case *wire.CreateTopicRequest:
		if len(req.Tags) > 0 {
			return []Permission{PermissionOf(req), {Action: sns + "TagResource", Name: req.Name}}
		}
	case *wire.SetQueueAttributesRequest:
		if redrives(req.Attributes) {
			return permissionsOf(req)
		}
	case *wire.StartMessageMoveTaskRequest:
		if req.Destination != "" {
			return append(permissionsOf(req), Permission{Action: "SendMessage", Name: req.Destination})
		}
	case *wire.ListDeadLetterSourceQueuesRequest:
		return permissionsOf(req)
	}

	if len(furtherPermissions(req.Action())) > 0 {
		return permissionsOf(req)
	}
	return nil
}

func permissionsOf(req wire.Request) []Permission {
	return PermissionsFor(req.Action(), req.Resource())
}

func redrives(attributes wire.Pairs) bool {
	policy, _ := attributes.Get(wire.AttrRedrivePolicy)
	return policy != ""
}
