package wire

import "strings"

// Kind is the type of a [Resource].
type Kind uint8

// The kinds of resources.
const (
	QueueKind Kind = iota
	TopicKind
)

// String returns "queue" or "topic".
func (k Kind) String() string { return [...]string{QueueKind: "queue", TopicKind: "topic"}[k] }

// Resource is the queue or topic that a request addresses. Name is empty for a request that spans resources, such as a listing.
type Resource struct {
	Kind Kind
	Name string
}

// Queue returns the Resource for the named queue.
func Queue(name string) Resource { return Resource{QueueKind, name} }

// Topic returns the Resource for the named topic.
func Topic(name string) Resource { return Resource{TopicKind, name} }

// topicPrefix sorts after every character of a queue name. It is part of the data format.
const topicPrefix = "~"

// Key returns the resource's routing and storage key, which is unique across kinds. A queue's key is its name.
func (r Resource) Key() string {
	if r.Kind == TopicKind {
		return topicPrefix + r.Name
	}
	return r.Name
}

// ResourceOf is the inverse of [Resource.Key].
func ResourceOf(key string) Resource {
	if name, isTopic := strings.CutPrefix(key, topicPrefix); isTopic {
		return Topic(name)
	}
	return Queue(key)
}

// String returns a phrase such as "queue jobs".
func (r Resource) String() string { return r.Kind.String() + " " + r.Name }
