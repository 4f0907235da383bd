package chaos

import (
	"path"

	"sqsd/wire"
)

// Selector selects queues and topics by name. The zero value selects all.
type Selector struct {
	wire.Resource
	HasKind bool // if false, a queue and a topic with the name both match
}

// Select parses a name, URL or ARN. Only an ARN determines the kind.
func Select(text string) Selector {
	if _, _, name, ok := wire.ParseARN(text); ok {
		return Selector{wire.Queue(name), true}
	}
	if _, _, name, ok := wire.ParseTopicARN(text); ok {
		return Selector{wire.Topic(name), true}
	}
	if text == "" {
		return Selector{}
	}
	return Selector{Resource: wire.Resource{Name: path.Base(text)}}
}

// Or returns the selector with a kind, unless it has one.
func (s Selector) Or(kind wire.Kind) Selector {
	if !s.HasKind {
		s.Kind, s.HasKind = kind, true
	}
	return s
}

// Matches reports whether s selects a resource.
func (s Selector) Matches(r wire.Resource) bool {
	return (s.Name == "" || s.Name == r.Name) && (!s.HasKind || s.Kind == r.Kind)
}

func (s Selector) noun() string {
	if s.HasKind {
		return s.Kind.String()
	}
	return "queue or topic"
}
