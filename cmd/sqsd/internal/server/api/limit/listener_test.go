package limit

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// street is a listener whose connections the test supplies. A nil client makes Accept fail.
type street struct {
	net.Listener
	clients chan net.Conn
}

func (s street) Accept() (net.Conn, error) {
	conn, open := <-s.clients
	if !open {
		return nil, net.ErrClosed
	}
	if conn == nil {
		return nil, syscall.ENOBUFS
	}
	return conn, nil
}
func (s street) Close() error   { close(s.clients); return nil }
func (s street) Addr() net.Addr { return &net.TCPAddr{} }

// from is a connection with the address of its client.
type from struct {
	net.Conn
	address string
}

func (f from) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(f.address), Port: 1} }

// port is a listener with an accepting goroutine.
type port struct {
	*Listener
	street   street
	clients  []net.Conn
	accepted chan *Conn
	ended    chan error
	log      strings.Builder
}

func open(t *testing.T, connections int) *port {
	p := &port{street: street{clients: make(chan net.Conn, 10)}, accepted: make(chan *Conn, 10), ended: make(chan error, 1)}
	p.Listener = Listen(p.street, connections, slog.New(slog.NewTextHandler(&p.log, nil)))
	go func() {
		for {
			conn, err := p.Accept()
			if err != nil {
				p.ended <- err
				return
			}
			p.accepted <- conn.(*Conn)
		}
	}()
	t.Cleanup(func() {
		for _, c := range p.clients {
			c.Close()
		}
		must(t, p.Close())
		if err := <-p.ended; !errors.Is(err, net.ErrClosed) {
			t.Errorf("Accept ended with %v", err)
		}
	})
	return p
}

// come connects a client, and returns the client's end.
func (p *port) come(address string) net.Conn {
	server, client := net.Pipe()
	p.clients = append(p.clients, client)
	p.street.clients <- from{server, address}
	return client
}

func TestEvictionPrefersUnauthenticatedThenLongestIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 4)
		names := []string{"busy", "known", "known, and back late", "unauthenticated"}
		clients := map[string]net.Conn{}
		for _, name := range names {
			clients[name] = p.come("192.0.2.1")
			c := <-p.accepted
			switch name {
			case "known":
				c.Hold()
				c.Release(true)
			case "known, and back late":
				c.Hold()
				time.AfterFunc(grace/2, func() { c.Release(true) })
			case "busy":
				c.Hold()
			}
		}
		for _, want := range []string{"unauthenticated", "known", "known, and back late"} {
			p.come("192.0.2.2")
			(<-p.accepted).Hold()
			time.Sleep(2 * grace)
			synctest.Wait()
			for _, name := range names {
				if gone := clients[name].SetReadDeadline(time.Now()) != nil; gone != (name == want) {
					t.Errorf("when %q should give way: %q is gone: %v", want, name, gone)
				}
			}
			names = slices.DeleteFunc(names, func(name string) bool { return name == want })
		}
	})
}

func TestNewConnectionEvictsOnlyOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const places = 4
		p := open(t, places)
		for i := range 50 { // a select chooses at random
			p.come("192.0.2.1")
			(<-p.accepted).Release(false)
			if got, want := p.Connections(), min(i+1, places); got != int64(want) {
				t.Fatalf("%d connections after client %d, want %d", got, i+1, want)
			}
			time.Sleep(grace)
		}
	})
}

func TestShortGraceDrainsABacklogOfLeakedConnectionsSooner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slots, leaked = 16, 320
		s := street{clients: make(chan net.Conn, leaked+1)}
		l := Listen(s, slots, slog.New(slog.DiscardHandler))
		l.Grace = grace / 10
		began := time.Now()
		for range leaked + 1 {
			server, _ := net.Pipe()
			s.clients <- server
			_, err := l.Accept()
			must(t, err)
		}
		if got, want := time.Since(began), leaked/slots*l.Grace; got != want {
			t.Errorf("the last connection waited for %v, want %v", got, want)
		}
	})
}

func TestActiveClientsAreEvictedBetweenRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 2)
		var asking sync.WaitGroup
		defer asking.Wait()
		for _, known := range []bool{true, false} {
			p.come("192.0.2.1")
			c := <-p.accepted
			defer c.Close()
			asking.Go(func() {
				for c.Hold() {
					time.Sleep(grace / 20)
					c.Release(known)
					time.Sleep(grace / 20)
				}
			})
		}
		for range 3 {
			p.come("192.0.2.2")
			(<-p.accepted).Release(true)
		}
	})
}

func TestNewConnectionsWaitWhileAllAreBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 2)
		for range 3 {
			p.come("192.0.2.1")
		}
		first, second := <-p.accepted, <-p.accepted
		first.Hold()
		second.Hold()
		time.Sleep(time.Minute)
		select {
		case <-p.accepted:
			t.Error("a third connection was accepted")
		default:
		}
		first.Release(true)
		<-p.accepted
		if first.Hold() {
			t.Error("a connection is held that has given way")
		}
		must(t, first.Close()) // as the HTTP server does
	})
}

func TestIdleConnectionsAreNotEvictedWithoutNewConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 2)
		clients := []net.Conn{p.come("192.0.2.1"), p.come("192.0.2.1")}
		time.Sleep(time.Minute)
		for i, c := range clients {
			if err := c.SetReadDeadline(time.Now()); err != nil {
				t.Errorf("connection %d of 2 is gone: %v", i+1, err)
			}
		}
	})
}

func TestCloseDisconnectsClientWaitingForSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 1)
		p.come("192.0.2.1")
		(<-p.accepted).Hold()
		waiting := p.come("192.0.2.1")
		synctest.Wait()
		p.once.Do(func() { close(p.closed) })
		if _, err := waiting.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the connection that waited: %v", err)
		}
	})
}

func TestFullListenerIsCountedEachTimeAndLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 1)
		for i := range 5 {
			p.come("192.0.2.1")
			<-p.accepted
			time.Sleep(20 * time.Second)
			synctest.Wait()
			if full := p.Full.Count(); full != uint64(i) {
				t.Errorf("counted %d times, want %d", full, i)
			}
			if said, want := strings.Count(p.log.String(), "connection limit reached"), (i+2)/3; said != want {
				t.Errorf("after connection %d the log has %d warnings, want %d: %s", i, said, want, &p.log)
			}
		}
	})
}

func TestAcceptFailureClosesIdleConnectionAndIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 4)
		idle := p.come("192.0.2.1")
		<-p.accepted
		time.Sleep(grace)
		for range 5 {
			p.street.clients <- nil
		}
		p.come("192.0.2.2")
		<-p.accepted
		if _, err := idle.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the idle connection: %v", err)
		}
		if p.failed.Count() != 5 || strings.Count(p.log.String(), "cannot accept") != 1 {
			t.Errorf("counted %d failures of 5, and logged:\n%s", p.failed.Count(), &p.log)
		}
	})
}

func TestErrorLogWarnsOnlyOfRejectedCertificate(t *testing.T) {
	var out strings.Builder
	errorLog := ErrorLog(slog.New(slog.NewTextHandler(&out, nil)))
	for _, cause := range []string{"EOF", "client sent an HTTP request to an HTTPS server", "remote error: tls: bad certificate"} {
		for port := range 100 {
			errorLog.Printf("http: TLS handshake error from 192.0.2.1:%d: %s", port, cause)
		}
	}
	if strings.Count(out.String(), "\n") != 1 || !strings.Contains(out.String(), "bad certificate") {
		t.Errorf("the log has:\n%s", &out)
	}
}

func TestIPv6NetworkCountsAsOneClient(t *testing.T) {
	for address, want := range map[string]string{
		"192.0.2.1": "192.0.2.1", "::ffff:192.0.2.1": "192.0.2.1", "2001:db8::1": "2001:db8::/64", "2001:db8::ffff:0:0:2": "2001:db8::/64",
	} {
		if got := Client(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s is client %s, want %s", address, got, want)
		}
	}
}
