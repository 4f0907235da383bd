package api

import (
	"cmp"
	"context"
	"math/bits"
	"net/http"
	"strconv"

	"sqsd/cmd/sqsd/internal/server/api/socket"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

const (
	// smallHeader is the size up to which a header counts as part of its connection: 8 KiB, and the 4 KiB that net/http reads ahead.
	smallHeader = 12 << 10
	// maxUnsent limits the unsent data of a connection in the kernel, whose send buffer would otherwise grow to several megabytes.
	maxUnsent = 128 << 10
)

func flowOf(r *http.Request) httpapi.Flow { return connectionOf(r.Context()) }

// admitHeader counts the bytes that net/http has read, and waits for memory when a header becomes large. An incomplete header cannot get
// a response, so a rejection closes the connection.
func (c *connection) admitHeader(ctx context.Context, bytes int) {
	if c.headerRead.Load() {
		return
	}

	c.header.Progress(bytes)
	before := c.headerBytes
	c.headerBytes += bytes
	if before > smallHeader || c.headerBytes <= smallHeader {
		return
	}

	err := c.admit(readHeaderTimeout, func() *wire.Error {
		return c.header.AdmitUnauthenticated(ctx, "headers of "+c.Client(), maxHeaderBytes)
	})
	if err != nil {
		c.countShed(ctx)
		c.Abort()
	}
}

// Admit implements httpapi.Flow.
func (c *connection) Admit(r *http.Request, u httpapi.Upload) *wire.Error {
	ctx := r.Context()
	trusted := c.isTrusted(u.AccessKey)
	if trusted {
		if err := c.hold(ctx); err != nil {
			c.discarding.Store(true)
			return err
		}
	}

	err := c.admit(readTimeout, func() *wire.Error {
		if trusted {
			return c.body.Admit(ctx, c.lineOf(ctx, u), u.Bytes)
		}
		// The access key separates a user's new connections from unsigned requests behind the same address.
		return c.body.AdmitUnauthenticated(ctx, c.address(ctx)+" "+u.AccessKey, u.Bytes)
	})

	if err != nil {
		c.discarding.Store(true)
		c.countShed(ctx)
	} else if r.ContentLength < 0 {
		c.body.SizeIsLimit()
	}
	return err
}

// isTrusted reports whether a request counts as authenticated. A proxy's connection may carry unsigned requests after signed ones.
func (c *connection) isTrusted(accessKey string) bool {
	return !c.e.isSigned() || (c.identity != "" && accessKey != "")
}

// lineOf returns the key under which an upload waits. Many SDKs name the queue only after the message. The key is then a guess with
// the size class, because pools and proxies use one connection for many queues.
func (c *connection) lineOf(ctx context.Context, u httpapi.Upload) string {
	if u.Resource.Name != "" {
		return u.Resource.Key()
	}
	return cmp.Or(c.previous.Key(), c.address(ctx)) + " " + strconv.Itoa(bits.Len(uint(u.Bytes))/2)
}

// countShed counts a failed admission, unless the client has disconnected.
func (c *connection) countShed(ctx context.Context) {
	if ctx.Err() == nil {
		c.e.outOfMemory.Add("client", c.address(ctx))
	}
}

// Progress implements httpapi.Flow.
func (c *connection) Progress(bytes int) { c.body.Progress(bytes) }

// Received implements httpapi.Flow.
func (c *connection) Received(bytes int) *wire.Error {
	c.body.Received()
	c.body.Shrink(bytes)
	if c.waited && socket.HasHungUp(c.tcp()) { // the FIN was queued behind the body
		return wire.ReasonWaitAbandoned.Err()
	}
	return nil
}

// Reserve implements httpapi.Flow.
func (c *connection) Reserve(bytes int) bool { return c.body.Reserve(bytes) }

// Respond implements httpapi.Flow.
func (c *connection) Respond(bytes int) {
	if bytes > maxUnsent && !c.unsentLimited {
		c.unsentLimited = true
		socket.LimitUnsent(c.tcp(), maxUnsent)
	}
	c.body.Respond(bytes)
}

// End implements httpapi.Flow. A write to a connection that was reset fails, whereas a client that has only sent a FIN may still read.
func (c *connection) End(written bool) {
	c.body.End(written)
	c.release()
}
