package flow

import (
	"context"

	"sqsd/wire"
)

// Conn is a client's connection. Its methods must not block.
type Conn interface {
	// Watch is called before a request waits. From then on, the request's context should end if the client disconnects.
	Watch()
	// Abort closes the connection, so that its pending read or write fails. Another task calls it.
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
	queue                     string // of the response
	undeliver                 func()
	transfer                  *transfer // nil unless a large body is being read or written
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
	p := c.c.requests
	if c.request = p.Try(key, requestCopies*bytes); c.request == nil {
		c.conn.Watch()
		c.request, err = c.c.await(ctx, p, key, requestCopies*bytes, 2*c.c.cfg.CallTimeout, "too many large requests are in progress")
	}
	if err == nil {
		c.transfer = c.c.startTransfer(c.conn, p, bytes)
	}
	return err
}

// Progress reports that more bytes of a body were read or written.
func (c *Client) Progress(bytes int) {
	if c.transfer != nil && bytes > 0 {
		c.c.advanceTransfer(c.transfer, bytes)
	}
}

// Received reports that the request's body has been read.
func (c *Client) Received() { c.endTransfer() }

func (c *Client) endTransfer() {
	if c.transfer != nil {
		c.c.endTransfer(c.transfer)
		c.transfer = nil
	}
}

// Hold takes over the memory of a queue's response, in place of an earlier one. undeliver, unless it is nil, is called if the response
// does not reach the client.
func (c *Client) Hold(queue string, memory *Ticket, undeliver func()) {
	c.response.Release()
	c.queue, c.response, c.undeliver = queue, memory, undeliver
}

// Respond reports that the front end starts to write a response that occupies the given memory. Envelopes and encoding may have made it
// larger than what Hold has covered.
func (c *Client) Respond(bytes int) {
	c.endTransfer()
	c.request.Release()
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
	c.transfer = c.c.startTransfer(c.conn, c.c.responses, bytes)
}

// End releases the request's memory. delivered must be true unless the client provably lacks part of the response.
func (c *Client) End(delivered bool) {
	c.endTransfer()
	if !delivered && c.undeliver != nil {
		c.undeliver()
	}
	c.request.Release()
	c.response.Release()
	c.growth.Release()
	*c = Client{c: c.c, conn: c.conn}
}
