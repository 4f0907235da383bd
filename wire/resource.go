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

// Resource is the queue or topic that a request addresses. Its name is empty if the request concerns many, as a listing does.
type Resource struct {
	Kind Kind
	Name string
}

// Queue returns the queue with a name.
func Queue(name string) Resource { return Resource{QueueKind, name} }

// Topic returns the topic with a name.
func Topic(name string) Resource { return Resource{TopicKind, name} }

// topicPrefix sorts after every character of a queue name. It is part of the data format.
const topicPrefix = "~"

// Key identifies the resource among those of all kinds, for routing and storage. A queue's key is its name.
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
