// Package flow keeps a node within its memory budget, and its peers and links within what they can complete in time (G14).
//
// The only primitive is a [Pool]: a semaphore of bytes that is fair between queues. Work takes a [Ticket] before it allocates or sends
// anything, and waits while the pool is full. A [Controller] divides the budget into these pools:
//
//	pool             one per          taken                                    returned
//	request memory   node             before a large body is read              when the response is ready
//	filter memory    node             before a large Publish is filtered       when it has been filtered
//	send window      leader           before a send is submitted               when the send completes
//	publish window   leader           before a Publish is submitted            when the Publish completes
//	copy window      shard            by a leader, before a Publish            when its copies have arrived, or their shards are down
//	transfer window  target's leader  by a leader, before a transfer           when the target responds
//	response window  responding node  by a leader, before it takes messages    when the response fits in that node's response memory
//	read window      node             by a leader, before it takes old ones    when it has read them from the disk
//	response memory  node             when a response reaches the node         when the client has the response
//
// A request takes its tickets in this order, so pools cannot deadlock. Deletes and visibility changes need no window, and receives share no
// pool with sends: the requests that relieve a node never wait for those that load it.
//
// A memory pool has a fixed size. A window has the size of what it has recently completed, which by Little's law bounds the time that
// admitted work spends in queues behind it, whether the bottleneck is a link, a disk or a processor. Excess work therefore waits where it
// has had no effect yet, and can be rejected with a known outcome.
package flow
