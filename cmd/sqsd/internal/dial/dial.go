// Package dial opens TCP connections to host names without depending on a fast name server.
//
// The timeout of a [net.Dialer] includes the lookup. If the first name server is silent, every lookup takes five seconds, so a shorter
// timeout never connects. Here a lookup runs in the background and outlives the dial that began it, the timeout applies to each address,
// and the previous result is tried while a lookup is slow or fails (as in RFC 8767).
package dial

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// HeadStart is how long a preferred way to a host has before the next one is tried, as in Happy Eyeballs (RFC 8305).
	HeadStart = 250 * time.Millisecond
	// maxAge limits the use of a previous result, because its addresses may since have passed to another host.
	maxAge = time.Minute
)

// Dialer dials TCP connections. It is safe for concurrent use, and must not be copied.
type Dialer struct {
	// Timeout limits the attempt at each IP address. It is required.
	Timeout time.Duration
	// Lookup resolves a host name. The default is the system's resolver.
	Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// Connect connects to an IP address and port. The default is a [net.Dialer].
	Connect func(ctx context.Context, network, address string) (net.Conn, error)

	mu      sync.Mutex
	lookups map[string]*lookup // the latest for each host
}

// lookup is one query for a host, which concurrent dials share.
type lookup struct {
	began    time.Time
	previous result // usable when the query began

	done chan struct{} // closed when the remaining fields are set
	err  error
	result
}

type result struct {
	ips []netip.Addr
	at  time.Time
}

// IsName reports whether the host in an address needs a lookup.
func IsName(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	_, err := netip.ParseAddr(host)
	return host != "" && err != nil
}

// DialContext is like [net.Dialer.DialContext], and returns the same kinds of errors.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if !IsName(address) {
		return d.connect(ctx, network, address)
	}

	host, port, _ := net.SplitHostPort(address)
	l := d.lookUp(host)
	select {
	case <-l.done:
	case <-ctx.Done():
	case <-time.After(HeadStart - time.Since(l.began)):
	}

	var tried []netip.Addr
	var failure error
	if l.needsPrevious() {
		conn, err := d.race(ctx, network, l.previous.ips, port)
		if err == nil {
			return conn, nil
		}
		tried = l.previous.ips
		failure = err
	}

	select {
	case <-l.done:
	case <-ctx.Done():
		return nil, &net.OpError{Op: "dial", Net: network, Err: &net.DNSError{
			Name: host, Err: ctx.Err().Error(), UnwrapErr: ctx.Err(), IsTimeout: ctx.Err() == context.DeadlineExceeded,
		}}
	}
	switch {
	case l.err != nil:
		return nil, &net.OpError{Op: "dial", Net: network, Err: l.err}
	case slices.Equal(l.ips, tried):
		return nil, failure
	}

	return d.race(ctx, network, l.ips, port)
}

// lookUp returns the running query for a host, or starts one.
func (d *Dialer) lookUp(host string) *lookup {
	d.mu.Lock()
	defer d.mu.Unlock()
	latest := d.lookups[host]
	if latest != nil && !latest.isDone() {
		return latest
	}

	l := &lookup{began: time.Now(), done: make(chan struct{})}
	if latest != nil {
		known := latest.result
		if latest.needsPrevious() {
			known = latest.previous
		}
		if time.Since(known.at) < maxAge {
			l.previous = known
		}
	}

	if d.lookups == nil {
		d.lookups = map[string]*lookup{}
	}
	d.lookups[host] = l

	resolve := d.Lookup
	if resolve == nil {
		resolve = net.DefaultResolver.LookupNetIP
	}
	go func() { // the resolver has its own timeouts
		defer close(l.done)
		l.ips, l.err = resolve(context.Background(), "ip", host)
		l.at = time.Now()
	}()
	return l
}

func (l *lookup) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// needsPrevious reports whether there is a previous result, and no name server has replaced it or denied that the host exists.
func (l *lookup) needsPrevious() bool {
	if len(l.previous.ips) == 0 {
		return false
	}
	if !l.isDone() {
		return true
	}
	failure, isDNS := errors.AsType[*net.DNSError](l.err)
	return l.err != nil && !(isDNS && failure.IsNotFound)
}

// race returns the first connection to any of the addresses, or the error of the first address. Each attempt begins when an earlier one has
// failed or has had its head start.
func (d *Dialer) race(ctx context.Context, network string, ips []netip.Addr, port string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	returned := make(chan struct{})
	defer close(returned)

	errs := make([]error, len(ips))
	ended := make(chan net.Conn)
	for begun, failed := 0, 0; failed < len(ips); {
		var next <-chan time.Time
		if i := begun; i < len(ips) {
			begun = i + 1
			next = time.After(HeadStart)
			go func() {
				var conn net.Conn
				conn, errs[i] = d.connect(ctx, network, net.JoinHostPort(ips[i].Unmap().String(), port))
				select {
				case ended <- conn:
				case <-returned:
					if conn != nil {
						conn.Close()
					}
				}
			}()
		}

		select {
		case conn := <-ended:
			if conn != nil {
				return conn, nil
			}
			failed++
		case <-next:
		}
	}
	return nil, cmp.Or(errs...)
}

func (d *Dialer) connect(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	if d.Connect != nil {
		return d.Connect(ctx, network, address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}
