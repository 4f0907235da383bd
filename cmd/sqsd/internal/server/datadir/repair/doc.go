// Package repair checks and exports the data of a stopped node, and repairs the state store of a single-node server, which has the only
// copy.
//
// A corrupt store cannot simply stay in use: Pebble's compactions would fail on it permanently, and missing keys leave the queues
// inconsistent. The repair therefore builds a new state store from the log and the readable part of the old one, and swaps it in:
//
//	state           the store in use
//	state.partial   the store being built; deleted after a crash
//	state.new       the complete store, until it has replaced the old one
//	state.damaged   the old store, kept until an operator deletes it; those of earlier repairs get a number
//
// [Schedule] flags the state store as corrupt. [Run] is called at every start, before the stores are opened. [Check] and [Export] change
// nothing.
package repair
