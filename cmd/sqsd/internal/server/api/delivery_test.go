package api

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/wire"
)

var (
	largestMessage = wire.Message{Body: strings.Repeat("a", wire.MaxMessageBytes)}
	receiveRequest = post("X-Amz-Target: AmazonSQS.ReceiveMessage\r\n", `{"QueueUrl":"jobs"}`)
)

// openBacklog serves receives whose responses exceed the sockets' buffers. The result is set when one is undelivered.
func (d *door) openBacklog(callTimeout time.Duration) *atomic.Bool {
	undelivered, control := new(atomic.Bool), newFlow(0, callTimeout)
	d.open(Config{Flow: control}, backendFunc(func(ctx context.Context, _ wire.Request) (wire.Response, *wire.Error) {
		flow.ClientOf(ctx).Hold("jobs", control.ResponseMemory().Charge("jobs", 1), func() { undelivered.Store(true) })
		return &wire.ReceiveMessageResponse{Messages: slices.Repeat([]wire.Message{largestMessage}, 10)}, nil
	}))
	return undelivered
}

func TestResponseToHalfClosedClientIsDelivered(t *testing.T) {
	eachDoor(t, func(t *testing.T, d *door) {
		undelivered := d.openBacklog(time.Hour)
		c := d.dial().send(receiveRequest)
		must(t, c.Conn.(interface{ CloseWrite() error }).CloseWrite())
		c.want(http.StatusOK)
		if d.awaitFreeMemory(); undelivered.Load() {
			t.Error("the response counts as undelivered")
		}
	})
}

func TestInterruptedResponseIsUndelivered(t *testing.T) {
	eachDoor(t, func(t *testing.T, d *door) {
		undelivered := d.openBacklog(time.Hour)
		c := d.dial().send(receiveRequest)
		d.await("the response", func(s flow.Stats) bool { return s.ResponseBytes > 10*wire.MaxMessageBytes })
		c.Close()
		if d.awaitFreeMemory(); !undelivered.Load() {
			t.Error("the response counts as delivered")
		}
	})
}

func TestStalledReaderIsReset(t *testing.T) {
	eachDoor(t, func(t *testing.T, d *door) {
		undelivered := d.openBacklog(5 * time.Millisecond)
		c := d.dial().send(receiveRequest)
		d.await("the release of the messages", func(flow.Stats) bool { return undelivered.Load() })
		if n, err := io.Copy(io.Discard, c); err == nil {
			t.Errorf("the connection ended normally after %d bytes", n)
		}
		d.awaitFreeMemory()
	})
}

func TestPeekEndsAtByteLimit(t *testing.T) {
	endless := backendFunc(func(context.Context, wire.Request) (wire.Response, *wire.Error) {
		return &wire.PeekResponse{Messages: []wire.PeekedMessage{{Message: largestMessage}}, More: true}, nil
	})
	resp, err := (&peekBackend{backend: endless, turn: make(chan struct{}, 1)}).Do(t.Context(), &wire.ReceiveMessageRequest{})
	if got := flow.ResponseBytes(resp); err != nil || got != maxPeekBytes {
		t.Errorf("got %d bytes and %v, want %d bytes", got, err, maxPeekBytes)
	}
}

func TestBundleRunsOnlyWithMemoryForItsResponse(t *testing.T) {
	bundle := post("X-Amz-Target: Sqsd.Bundle\r\n", `{"Calls":[{"Target":"AmazonSQS.ListQueueTags","Body":"{\"QueueUrl\":\"jobs\"}"}]}`)
	eachDoor(t, func(t *testing.T, d *door) {
		control := newFlow(0, time.Hour)
		d.open(Config{Flow: control}, backendFunc(func(context.Context, wire.Request) (wire.Response, *wire.Error) {
			if held := control.Stats().ResponseBytes; held < 1<<20 {
				t.Errorf("a call runs with %d bytes of response memory", held)
			}
			return &wire.ListQueueTagsResponse{}, nil
		}))

		var others []*flow.Client
		for c := control.NewClient(inertConn{}); c.Reserve(1 << 20); c = control.NewClient(inertConn{}) {
			others = append(others, c)
		}
		if _, body := d.dial().send(bundle).want(http.StatusOK); !strings.Contains(body, `"Status":0`) {
			t.Errorf("without memory: %s", body)
		}

		for _, c := range others {
			c.End(true)
		}
		if _, body := d.dial().send(bundle).want(http.StatusOK); !strings.Contains(body, `"Status":200`) {
			t.Errorf("with memory: %s", body)
		}
		d.awaitFreeMemory()
	})
}
