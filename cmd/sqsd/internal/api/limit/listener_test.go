package limit

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/wire"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// street is a listener to which the test brings clients.
type street struct {
	net.Listener
	clients chan net.Conn
}

func (s street) Accept() (net.Conn, error) {
	conn, open := <-s.clients
	if !open {
		return nil, net.ErrClosed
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

func open(t *testing.T, connections, memory int) *port {
	p := &port{street: street{clients: make(chan net.Conn, 10)}, accepted: make(chan *Conn, 10), ended: make(chan error, 1)}
	p.Listener = Listen(p.street, connections, memory, slog.New(slog.NewTextHandler(&p.log, nil)))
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

// come lets a client connect. It returns the client's end.
func (p *port) come(address string) net.Conn {
	server, client := net.Pipe()
	p.clients = append(p.clients, client)
	p.street.clients <- from{server, address}
	return client
}

func TestStrangersMakeRoomFirstAndThenThoseWhoWereIdleLongest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 4, 0)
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
					t.Errorf("when %q should make room: %q is gone: %v", want, name, gone)
				}
			}
			names = slices.DeleteFunc(names, func(name string) bool { return name == want })
		}
	})
}

func TestClientsWhoKeepAskingMakeRoomToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 2, 0)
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
		p := open(t, 2, 0)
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
			t.Error("a connection is held that has made room")
		}
		must(t, first.Close()) // as the HTTP server does
	})
}

func TestNobodyMakesRoomBeforeSomebodyComes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 2, 0)
		clients := []net.Conn{p.come("192.0.2.1"), p.come("192.0.2.1")}
		time.Sleep(time.Minute)
		for i, c := range clients {
			if err := c.SetReadDeadline(time.Now()); err != nil {
				t.Errorf("connection %d of 2 is gone: %v", i+1, err)
			}
		}
	})
}

func TestWhoeverWaitsForAPlaceIsSentAwayWhenTheListenerCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 1, 0)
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

func TestAFullListenerIsCountedEachTimeAndLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 1, 0)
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

// upload sends bytes and tells how many the server has read until it refused more.
func (p *port) upload(client net.Conn, bytes int) (read int, refused error) {
	conn := <-p.accepted
	go io.CopyN(client, endless{}, int64(bytes))
	for read < bytes && refused == nil {
		var n int
		n, refused = conn.Read(make([]byte, 4<<10))
		read += n
	}
	return read, refused
}

type endless struct{}

func (endless) Read(b []byte) (int, error) { return len(b), nil }

func TestStrangersShareTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 10, 1<<20)
		greedy := p.come("192.0.2.1")
		read, refused := p.upload(greedy, 1<<20)
		if err, ok := errors.AsType[*wire.Error](refused); !ok || err.Code != wire.ServiceUnavailable {
			t.Errorf("refused with %v", refused)
		}
		if read < 512<<10 || read > 512<<10+small+4<<10 {
			t.Errorf("%d bytes were read of one client, want half of the memory", read)
		}
		if read, refused := p.upload(p.come("192.0.2.1"), small); refused != nil {
			t.Errorf("a small request was refused after %d bytes: %v", read, refused)
		}
		other := p.come("192.0.2.2")
		if read, refused := p.upload(other, 200<<10); refused != nil {
			t.Errorf("another client was refused after %d bytes: %v", read, refused)
		}
		if p.OutOfMemory.Count() != 1 || !strings.Contains(p.log.String(), "client=192.0.2.1") {
			t.Errorf("counted %d times, and the log says %s", p.OutOfMemory.Count(), &p.log)
		}
	})
}

func TestManyStrangersLeaveMemoryToWhoeverWasKnownBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 30, 1<<20)
		known := p.come("192.0.2.1")
		c := <-p.accepted
		c.Hold()
		c.Release(true)
		for i := range 12 { // each takes half of what is left
			p.upload(p.come(fmt.Sprintf("198.51.100.%d", i)), 1<<20)
		}
		if _, refused := p.upload(p.come("192.0.2.2"), 100<<10); refused == nil {
			t.Error("there is memory left for unauthenticated clients")
		}
		p.accepted <- c
		if read, refused := p.upload(known, 400<<10); refused != nil {
			t.Errorf("a client that was known before was refused after %d bytes: %v", read, refused)
		}
	})
}

func TestANetworkOfAddressesIsOneClient(t *testing.T) {
	for address, want := range map[string]string{
		"192.0.2.1": "192.0.2.1", "::ffff:192.0.2.1": "192.0.2.1", "2001:db8::1": "2001:db8::/64", "2001:db8::ffff:0:0:2": "2001:db8::/64",
	} {
		if got := Client(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s is client %s, want %s", address, got, want)
		}
	}
}

func TestAClientWaitsAMomentForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := open(t, 10, 1<<20)
		client := p.come("192.0.2.1")
		first := <-p.accepted
		go io.CopyN(client, endless{}, 400<<10)
		_, err := io.ReadFull(first, make([]byte, 400<<10))
		must(t, err)
		time.AfterFunc(memoryTimeout/2, func() { first.Hold() })
		if read, refused := p.upload(p.come("192.0.2.1"), 400<<10); refused != nil {
			t.Errorf("refused after %d bytes: %v", read, refused)
		}
	})
}
