package eventloop

import (
	"context"
	"testing"
	"testing/synctest"

	"sqsd/cmd/sqsd/internal/server/transport"
	"sqsd/node/peers/link/linktest"
	"sqsd/node/replica"
)

// stuckLoop returns a loop that does not run, and whose inbox is full at 1,000 bytes.
func stuckLoop() (*Loops, *loop) {
	s := New(Config{Count: 1, Budget: 8000})
	s.replicas.Store(&members{shards: []*member{{loop: s.loops[0]}}})
	return s, s.loops[0]
}

// deliverMany delivers frames of 100 bytes from one connection, and returns once that is done or blocked.
func deliverMany(ctx context.Context, s *Loops, class replica.FrameClass, count int) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range count {
			s.Deliver(ctx, 2, []transport.Frame{linktest.Frame(class, 100)})
		}
	}()
	synctest.Wait()
	return done
}

func TestFullInboxBlocksTheConnectionAndDropsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := stuckLoop()
		deliverMany(t.Context(), s, replica.RequestFrame, 25)
		for turn, want := range []int{10, 10, 5} {
			if got := len(l.take(nil)); got != want {
				t.Errorf("turn %d has %d frames, want %d", turn, got, want)
			}
			synctest.Wait()
		}
	})
}

func TestControlAndLocalFramesHaveSeparateInboxLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := stuckLoop()
		deliverMany(t.Context(), s, replica.RequestFrame, 10)
		network{s, l, 1}.Send(1, 0, linktest.Frame(replica.OtherFrame, 100).Body)
		deliverMany(t.Context(), s, replica.ControlFrame, 24)
		if got, want := s.Load(), (Load{Waiting: 30, Dropped: 5}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestStoppedLoopReleasesConnectionsAndDropsFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := stuckLoop()
		done := deliverMany(t.Context(), s, replica.RequestFrame, 25)
		close(l.ended)
		<-done
		if got := s.Load().Waiting; got != 10 {
			t.Errorf("%d frames wait, want 10", got)
		}
	})
}
