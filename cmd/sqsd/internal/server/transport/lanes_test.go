package transport

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/peers/link"
	"sqsd/node/peers/link/linktest"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

func await[T any](t *testing.T, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(patience):
		t.Fatal("timed out")
	}
	return value
}

func TestBlockedBulkLaneDelaysNoOtherLaneAndLosesNothing(t *testing.T) {
	const responses, size = 64, 1 << 20
	l, bulk, others := listenLocal(t), make(chan Frame), make(chan Frame)
	b := New(Config{
		Table: openTable(t, newDisk(t), peers.Config{Identity: identity.Config{Node: 2, Address: l.Addr().String()}}),
		Deliver: func(ctx context.Context, _ topology.NodeID, frames []Frame) {
			for _, f := range frames {
				to := others
				if len(f.Body) == size {
					to = bulk
				}
				select {
				case to <- f:
				case <-ctx.Done():
				}
			}
		},
		OnPeerDown: func(topology.NodeID) {}, Logger: slog.New(slog.DiscardHandler),
	})
	b.Start(l)
	defer b.Close()
	a := startEndpoint(t, cluster.ID{}, 1, listenLocal(t), cluster.Peers{2: l.Addr().String()})
	response := []Frame{linktest.Frame(replica.RequestFrame, size)}
	a.Send(2, response)
	await(t, bulk)
	for range responses {
		a.Send(2, response)
	}
	for _, f := range frameOfEachLane()[:link.Bulk] {
		a.Send(2, []Frame{f})
		await(t, others)
	}
	for range responses {
		await(t, bulk)
	}
}

func frameOfEachLane() []Frame {
	return []Frame{
		link.Control: linktest.Frame(replica.ControlFrame, 10), link.Small: linktest.Frame(replica.RequestFrame, 10),
		link.Log: linktest.Frame(replica.AppendFrame, 100_000), link.Bulk: linktest.Frame(replica.RequestFrame, 100_000),
	}
}

// recordingListener reports the connections that it accepts.
type recordingListener struct {
	net.Listener
	accepted chan net.Conn
}

func (l recordingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.accepted <- conn
	}
	return conn, err
}

func TestLanesFailAndReconnectTogether(t *testing.T) {
	l := recordingListener{listenLocal(t), make(chan net.Conn, 100)}
	a := startEndpoint(t, cluster.ID{1}, 1, listenLocal(t), cluster.Peers{2: l.Addr().String()})
	b := startEndpoint(t, cluster.ID{1}, 2, l, nil)
	useNewLanes := func() (last net.Conn) {
		a.Send(2, frameOfEachLane())
		for range link.Lanes {
			await(t, b.got)
			last = await(t, l.accepted)
		}
		return last
	}
	useNewLanes().Close()
	a.log.waitFor(t, "peer is reachable again")
	useNewLanes()
	if log := a.log.waitForSome(t, "peer is unreachable", 1); strings.Count(log, "\n") != 2 {
		t.Errorf("want one line for the failure and one for the recovery:\n%s", log)
	}
}

// slowConn reads at most 16 KiB per second.
type slowConn struct{ net.Conn }

func (c slowConn) Read(b []byte) (int, error) {
	<-time.After(time.Second)
	return c.Conn.Read(b[:min(len(b), 16<<10)])
}

func TestStalledWriteTimesOutButSlowTransferSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		w, frames := frameWriter{conn: near}, []Frame{linktest.Frame(replica.RequestFrame, 4<<20)}
		go func() {
			if _, err := readFrame(bufio.NewReader(&idleReader{conn: slowConn{far}}), maxFrameBytes); err != nil {
				t.Errorf("slow read: %v", err)
			}
		}()
		if err := w.writeFrames(frames); err != nil {
			t.Errorf("slow write: %v", err)
		}
		if err := w.writeFrames(frames); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a write without a reader returned %v", err)
		}
	})
}

func TestIdleLaneOutlastsTheIdleTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		ctx, cancel := context.WithTimeout(t.Context(), 10*idleTimeout)
		defer cancel()
		go func() {
			defer near.Close()
			newOutbox(0).writeLane(ctx, link.Bulk, near, nil)
		}()
		if _, err := io.Copy(io.Discard, &idleReader{conn: far}); err != nil || ctx.Err() == nil {
			t.Errorf("the connection ended early: %v", err)
		}
	})
}
