// Package repair finds damage in the data of a node that does not run, and mends the state of a node alone, which has the only copy.
//
// A store has no rest that could simply be used: Pebble's compactions would meet the damage for ever, and the queues
// contradict themselves when keys are missing. So the state is made anew, from what can be read of it and from the log
// (package node), and takes the place of the old one:
//
//	state           what is served
//	state.new       one in the making; whatever it is after a crash, it is made again
//	state.damaged   the old one, until the next start that finds nothing to mend
//
// [Report] writes down in the state that it is damaged. [Mend] is called at each start, before the stores are opened. [Check] changes
// nothing.
package repair
