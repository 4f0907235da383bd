package link_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/peers/link"
	"sqsd/node/peers/link/linktest"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/wire"
)

const small, large = 100, 1 << 20

func connected(budget int) *link.Outbox {
	o := link.NewOutbox(budget)
	o.SetConnected(true, 0)
	return o
}

// drain writes all frames of a lane, and returns their sizes.
func drain(o *link.Outbox, lane link.Lane, now time.Duration) (sizes []int) {
	for batch := o.Take(lane, nil); len(batch) > 0; batch = o.Take(lane, nil) {
		for _, f := range batch {
			sizes = append(sizes, len(f.Body))
		}
		o.Written(lane, now)
	}
	return sizes
}

// flood offers 200 large frames.
func flood(o *link.Outbox, class replica.FrameClass) {
	f := linktest.Frame(class, large)
	for range 200 {
		o.Put(f, 0)
	}
}

func TestClassAndSizeChooseTheLane(t *testing.T) {
	for _, c := range []struct {
		budget int
		class  replica.FrameClass
		size   int
		want   link.Lane
	}{
		{0, replica.ControlFrame, small, link.Control},
		{0, replica.AppendFrame, small, link.Small},
		{0, replica.OtherFrame, small, link.Small},
		{0, replica.RequestFrame, 32 << 10, link.Small},
		{0, replica.AppendFrame, large, link.Log},
		{0, replica.OtherFrame, large, link.Bulk},
		{1 << 30, replica.RequestFrame, 32<<10 + 1, link.Bulk},
		{100 << 10, replica.RequestFrame, 1000, link.Bulk},
		{100 << 10, replica.AppendFrame, large, link.Log}, // larger than the budget
	} {
		o := connected(c.budget)
		if got := o.Put(linktest.Frame(c.class, c.size), 0); got != c.want || len(drain(o, got, 0)) != 1 {
			t.Errorf("%+v: got lane %d and %+v", c, got, o.Stats())
		}
	}
}

func TestAppendsStayInOrderAroundALargeOne(t *testing.T) {
	o := connected(0)
	otherShard := linktest.Frame(replica.AppendFrame, 20)
	otherShard.Shard = 1
	o.Put(linktest.Frame(replica.AppendFrame, 10), 0)
	o.Put(otherShard, 0)
	o.Put(linktest.Frame(replica.RequestFrame, 30), 0)
	o.Put(linktest.Frame(replica.AppendFrame, large), 0)
	o.Put(otherShard, 0)
	o.Put(linktest.Frame(replica.AppendFrame, 11), time.Minute)
	inLog, inSmall := drain(o, link.Log, time.Minute), drain(o, link.Small, time.Minute)
	if !slices.Equal(inLog, []int{10, large, 11}) || !slices.Equal(inSmall, []int{20, 30, 20}) || o.Stats() != (link.Stats{}) {
		t.Errorf("the log lane had %v and the small lane %v, leaving %+v", inLog, inSmall, o.Stats())
	}
}

func TestAppendsLeaveTheLogLaneSoonAfterTheLastLargeWrite(t *testing.T) {
	o := connected(0)
	drain(o, o.Put(linktest.Frame(replica.AppendFrame, large), 0), time.Minute)
	for seconds, want := range []link.Lane{link.Log, link.Log, link.Small} {
		now := time.Minute + time.Duration(seconds)*time.Second
		if got := o.Put(linktest.Frame(replica.AppendFrame, small), now); got != want {
			t.Errorf("after %d s an append uses lane %d, want %d", seconds, got, want)
		}
		drain(o, want, now)
	}
}

func TestRequestsAndAppendsHaveSeparateLimits(t *testing.T) {
	for _, c := range []struct {
		connected         bool
		requests, appends int
	}{{true, 128, 32}, {false, 16, 4}} {
		o := link.NewOutbox(0)
		o.SetConnected(c.connected, 0)
		flood(o, replica.AppendFrame)
		flood(o, replica.RequestFrame)
		kept := c.requests + c.appends
		want := link.Stats{QueuedBytes: kept * large, Dropped: uint64(400 - kept), DroppedRequests: uint64(200 - c.requests)}
		if got := o.Stats(); got != want {
			t.Errorf("connected %v: got %+v, want %+v", c.connected, got, want)
		}
	}
}

func TestLargeFramesDoNotDisplaceSmallOnes(t *testing.T) {
	o := connected(0)
	flood(o, replica.AppendFrame)
	flood(o, replica.RequestFrame)
	for _, class := range []replica.FrameClass{replica.ControlFrame, replica.OtherFrame, replica.RequestFrame} {
		if len(drain(o, o.Put(linktest.Frame(class, small), 0), 0)) != 1 {
			t.Errorf("a small frame of class %d was discarded", class)
		}
	}
}

func TestQueuedBytesIncludeWritesInProgress(t *testing.T) {
	o := connected(0)
	o.Put(linktest.Frame(replica.RequestFrame, large), 0)
	o.Take(o.Put(linktest.Frame(replica.RequestFrame, large), 0), nil)
	during := o.Stats().QueuedBytes
	o.Written(link.Bulk, 0)
	if after := o.Stats().QueuedBytes; during != 2*large || after != large {
		t.Errorf("%d bytes are queued during the first write, and %d after it", during, after)
	}
}

func TestBacklogSurvivesOnlyAShortDisconnection(t *testing.T) {
	for _, c := range []struct {
		down time.Duration
		want int
	}{{time.Second, large + small}, {5 * time.Second, large}, {time.Minute, 0}} {
		o := connected(0)
		o.Put(linktest.Frame(replica.RequestFrame, large), 0)
		o.SetConnected(false, 0)
		o.Put(linktest.Frame(replica.ControlFrame, small), 0)
		o.SetConnected(true, c.down)
		if got := o.Stats().QueuedBytes; got != c.want {
			t.Errorf("%d bytes are left after %v, want %d", got, c.down, c.want)
		}
	}
}

func TestSteadyTrafficDoesNotAllocate(t *testing.T) {
	o, f, batch := connected(0), linktest.Frame(replica.AppendFrame, small), []link.Frame(nil)
	if n := testing.AllocsPerRun(100, func() {
		batch = o.Take(o.Put(f, 0), batch[:0])
		o.Written(link.Small, 0)
	}); n > 0 {
		t.Errorf("a frame costs %v allocations", n)
	}
}

func TestOutboxDoesNotDropFramesAdmittedByFlowControl(t *testing.T) {
	send := linktest.Frame(replica.RequestFrame, wire.MaxMessageBytes)
	response := linktest.Frame(replica.RequestFrame, wire.MaxReceiveMessages*wire.MaxMessageBytes)
	for _, budget := range []int{32 << 20, 40 << 20, 64 << 20, flow.DefaultBudget, 1 << 30} {
		o := connected(budget)
		for _, f := range []link.Frame{response, send, send} { // the response, send and publish windows have the same sizes
			window := flow.New(flow.Config{Budget: budget, Runtime: goroutine.Runtime{}}).ResponseWindow(2)
			for queue := 0; window.Try(strconv.Itoa(queue), len(f.Body)) != nil; queue++ {
				o.Put(f, 0)
			}
		}
		if got := o.Stats(); got.Dropped > 0 || got.QueuedBytes < 2*len(response.Body) {
			t.Errorf("with a budget of %d MiB: got %+v, want at least two responses and no drops", budget>>20, got)
		}
	}
}
