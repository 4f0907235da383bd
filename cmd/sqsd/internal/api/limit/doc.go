// Package limit bounds what clients can take of a node before it knows who they are, and what each can take afterwards.
//
// A [Listener] has a number of places for connections. Those with a request under way keep theirs. Of the others, that which is idle
// longest makes room when a new one comes, and those of clients who have proved who they are come last. So whoever opens connections to
// hold them, or sends requests without end, loses them, and a client that comes with a request finds a place.
//
// What clients send before they are known takes memory, of which the listener has an amount, too. [Shares] see to it that none takes all.
package limit
