package flow

import (
	"context"
	"time"

	"sqsd/wire"
)

// Conn is a client's connection. Its methods must not block.
type Conn interface {
	// Watch is called before a request waits. From then on, the request's context should end if the client disconnects.
	Watch()
	// Abort closes the connection, so that its pending read or write fails. Any task may call it.
	Abort()
}

// Client accounts for the requests of one connection, one at a time. The front end calls its methods from the request's task:
//
//	Admit, Progress..., Received    around reading the body
//	Respond, Progress..., End       around writing the response
//
// End must follow every request, also one that fails earlier.
type Client struct {
	c    *Controller
	conn Conn

	request, response, growth *Ticket
	quota                     *Ticket // of an unauthenticated request
	reserved                  *Ticket // for building the response
	queue                     string  // of the response
	undeliver                 func()
	waited                    time.Duration // for the admission of the body
	body                      *largeBody    // nil unless a large body is being read or written
}

// NewClient returns the account of a new connection.
func (c *Controller) NewClient(conn Conn) *Client { return &Client{c: c, conn: conn} }

type clientKey struct{}

// WithClient returns the context for a client's requests.
func WithClient(ctx context.Context, c *Client) context.Context {
	return context.WithValue(ctx, clientKey{}, c)
}

// ClientOf returns the client of a request, or nil if the node itself makes the request.
func ClientOf(ctx context.Context) *Client {
	c, _ := ctx.Value(clientKey{}).(*Client)
	return c
}

// SmallBody returns the size up to which a body counts as part of its connection, and is read without waiting.
func (c *Controller) SmallBody() int { return c.scaled(8 << 10) }

// requestCopies is how often a request exists at once: as the body and decoded, and then decoded and as a command.
const requestCopies = 2

// Admit waits until there is memory for a body of the given size. Bodies with the same key share one line. The key should be that of the
// request's resource ([wire.Resource.Key]); any other must contain a space.
func (c *Client) Admit(ctx context.Context, key string, bytes int) (err *wire.Error) {
	if bytes <= c.c.SmallBody() {
		return nil
	}
	if c.request, err = c.acquire(ctx, c.c.requests, key, bytes); err == nil {
		c.body = c.c.startBody(c.conn, bytes, c.c.requests)
	}
	return err
}

// AdmitUnauthenticated is Admit for a client that has yet to authenticate. Such clients divide half of the request memory by their
// addresses. Towards all others they count as one queue, however many addresses they have.
func (c *Client) AdmitUnauthenticated(ctx context.Context, address string, bytes int) (err *wire.Error) {
	if bytes <= c.c.SmallBody() {
		return nil
	}

	if c.quota, err = c.acquire(ctx, c.c.unauthenticated, address, bytes); err != nil {
		return err
	}
	if c.request, err = c.acquire(ctx, c.c.requests, "unauthenticated clients", bytes); err != nil {
		c.quota.Release()
		return err
	}

	c.body = c.c.startBody(c.conn, bytes, c.c.requests, c.c.unauthenticated)
	return nil
}

// Waited returns how long the current request has waited for the admission of its body. The client may be nil.
func (c *Client) Waited() time.Duration {
	if c == nil {
		return 0
	}
	return c.waited
}

// acquire waits for request memory, but leaves a part of the request's [Patience] for the later pools. Under overload the head of a line
// has waited as long as it may, so its body would otherwise be read and decoded only to be rejected.
func (c *Client) acquire(ctx context.Context, p *Pool, key string, bytes int) (*Ticket, *wire.Error) {
	if t := p.Try(key, requestCopies*bytes); t != nil {
		return t, nil
	}

	c.conn.Watch()
	since := c.c.rt.Elapsed()
	reserve := Patience(c.c.cfg.CallTimeout) / 5
	t, err := c.c.await(ctx, p, key, requestCopies*bytes, c.waited+reserve, wire.ReasonRequestMemory.Err())
	c.waited += c.c.rt.Elapsed() - since
	return t, err
}

// filterGrowth is how much larger than its text a decoded and indexed JSON value can be.
const filterGrowth = 48

// AdmitFilters is AdmitFiltersAfter for a request that has not waited yet.
func (c *Client) AdmitFilters(ctx context.Context, topic string, bytes int) (*Ticket, *wire.Error) {
	return c.AdmitFiltersAfter(ctx, 0, topic, bytes)
}

// AdmitFiltersAfter waits until there is memory to evaluate a topic's filters on the given amount of text. waited is the request's
// [wire.Caller.Waited]. The client and the ticket may be nil.
func (c *Client) AdmitFiltersAfter(ctx context.Context, waited time.Duration, topic string, bytes int) (*Ticket, *wire.Error) {
	if c == nil || bytes <= c.c.SmallBody() {
		return nil, nil
	}

	if t := c.c.filters.Try(topic, filterGrowth*bytes); t != nil {
		return t, nil
	}
	c.conn.Watch()
	return c.c.await(ctx, c.c.filters, topic, filterGrowth*bytes, waited, wire.ReasonFilterMemory.Err())
}

// SizeIsLimit reports that the admitted size is only an upper bound, from which no pace follows. While others wait, the body must then
// arrive without pauses, and within the same time as any other, and it keeps only the memory that its pace can fill.
func (c *Client) SizeIsLimit() {
	if b := c.body; b != nil {
		c.c.mu.Lock()
		defer c.c.unlock()
		b.dueAt = b.progressAt + c.c.bodyTime()
	}
}

// Shrink returns the excess memory of a body that is smaller than was admitted, because its size was unknown.
func (c *Client) Shrink(bytes int) {
	c.request.shrink(requestCopies * bytes)
	c.quota.shrink(requestCopies * bytes)
}

// shrink reduces a granted ticket, which may be nil.
func (t *Ticket) shrink(bytes int) {
	if t == nil {
		return
	}

	p := t.pool
	if excess := t.bytes - max(bytes, p.c.minTicket); excess > 0 {
		p.c.mu.Lock()
		defer p.c.unlock()
		t.bytes -= excess
		p.hold(t, -excess)
		p.update(t.share)
		p.dispatch(t.share)
	}
}

// Progress reports that more bytes of a body were read or written.
func (c *Client) Progress(bytes int) {
	b := c.body
	if b == nil || bytes <= 0 {
		return
	}

	needed := c.c.advanceBody(b, bytes)
	switch {
	case needed < b.covered:
		c.Shrink(c.c.SmallBody() + needed) // the start of the body precedes its admission
	case needed > b.covered && !(regrow(&c.quota, needed) && regrow(&c.request, needed)):
		c.c.mu.Lock()
		defer c.c.unlock()
		c.c.abort(b)
		c.body = nil
	}

	b.covered = needed
}

// regrow exchanges a shrunk ticket, which may be nil, for that of a larger body. It cannot wait, because the client holds memory.
func regrow(t **Ticket, bytes int) bool {
	old := *t
	if old == nil {
		return true
	}

	larger := old.pool.Try(old.share.queue, requestCopies*bytes)
	if larger != nil {
		old.Release()
		*t = larger
	}
	return larger != nil
}

// Received reports that the request's body has been read.
func (c *Client) Received() { c.endBody() }

func (c *Client) endBody() {
	if c.body != nil {
		c.c.endBody(c.body)
		c.body = nil
	}
}

// Hold takes over the memory of a queue's response, in place of an earlier one. undeliver, unless it is nil, is called if the response
// does not reach the client.
func (c *Client) Hold(queue string, memory *Ticket, undeliver func()) {
	c.response.Release()
	c.queue = queue
	c.response = memory
	c.undeliver = undeliver
}

// Reserve takes response memory until Respond, if that is possible without waiting. All reservations count as one queue.
func (c *Client) Reserve(bytes int) bool {
	c.reserved = c.c.responses.Try("reserved responses", bytes)
	return c.reserved != nil
}

// Respond reports that the front end starts to write a response that occupies the given memory. Envelopes and encoding may have made it
// larger than what Hold has covered.
func (c *Client) Respond(bytes int) {
	c.endBody()
	c.request.Release()
	c.quota.Release()
	defer c.reserved.Release()

	if bytes <= c.c.SmallBody() {
		return
	}

	growth := bytes
	if c.response != nil {
		growth -= c.response.bytes
	}
	if growth > 0 {
		c.growth = c.c.responses.Charge(c.queue, growth)
	}

	c.body = c.c.startBody(c.conn, bytes, c.c.responses)
}

// End releases the request's memory. delivered must be true unless the client provably lacks part of the response.
func (c *Client) End(delivered bool) {
	c.endBody()
	if !delivered && c.undeliver != nil {
		c.undeliver()
	}

	c.request.Release()
	c.quota.Release()
	c.reserved.Release()
	c.response.Release()
	c.growth.Release()
	*c = Client{c: c.c, conn: c.conn}
}
