// Package event defines what can be observed in a simulated run. Nodes, clients and the operator publish events on a [Bus] without
// knowing who listens. Checks and triggered faults subscribe to them.
//
// Events name a machine by its number, which never changes, and not by the ID of the node that runs on it.
package event

// Feed passes events of one type to its subscribers: synchronously, and in the order in which they subscribed. The zero value is ready
// to use.
type Feed[E any] struct{ subscribers []func(E) }

// Subscribe calls f for every later event. f must not modify what the event points to.
func (feed *Feed[E]) Subscribe(f func(E)) { feed.subscribers = append(feed.subscribers, f) }

// Publish calls all subscribers, which may publish events themselves.
func (feed *Feed[E]) Publish(e E) {
	for _, f := range feed.subscribers {
		f(e)
	}
}
