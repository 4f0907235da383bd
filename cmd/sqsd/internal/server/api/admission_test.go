package api

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/sigv4"
)

// large is a size that needs admission, but fits in a socket's buffers.
const large = 20_000

func chunked(body string) string {
	return fmt.Sprintf("POST / HTTP/1.1\r\nHost: x\r\n%sTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", sendTarget, len(body), body)
}

func TestLargeBodiesWaitWhileOthersAreServed(t *testing.T) {
	eachDoor(t, func(t *testing.T, d *door) {
		d.open(Config{}, stored{})
		release, body := d.congest("jobs"), sendBody("jobs", large)
		releaseGuessed := d.congest("jobs 7") // with the size class
		expecting, returning := d.dial(), d.dial()
		expecting.send(strings.TrimSuffix(post(sendTarget+"Expect: 100-continue\r\n", body), body)).want(http.StatusContinue)
		returning.send(post(sendTarget, sendBody("jobs", 1))).want(http.StatusOK)
		waiting := []*caller{
			d.dial().send(post(sendTarget, body)), d.dial().send(chunked(body)), expecting.send(body),
			returning.send(post("", "Action=SendMessage&MessageBody="+strings.Repeat("a", large)+"&QueueUrl=jobs")),
		}
		d.awaitWaiting(len(waiting))
		d.dial().send(post(sendTarget, sendBody("other", large))).want(http.StatusOK)
		d.dial().send(chunked(sendBody("jobs", 4000))).want(http.StatusOK)
		release()
		releaseGuessed()
		for _, c := range waiting {
			if _, got := c.want(http.StatusOK); !strings.Contains(got, wire.BodyMD5(strings.Repeat("a", large))) {
				t.Errorf("wrong digest: %s", got)
			}
		}
		d.awaitFreeMemory()
	})
}

func TestRejectionReachesClientAndKeepsConnection(t *testing.T) {
	text := strings.Repeat("a", 3<<19)
	eachDoor(t, func(t *testing.T, d *door) {
		d.open(Config{Flow: newFlow(0, time.Millisecond)}, stored{})
		d.congest("jobs")
		d.congest("127.0.0.1 10") // with the size class
		c := d.dial()
		for i, request := range []string{
			post(sendTarget, sendBody("jobs", len(text))), post("", "Action=SendMessage&MessageBody="+text),
			post("", "Action=Publish&Message="+text), chunked(sendBody("jobs", len(text))),
		} {
			header, body := c.send(request).want(http.StatusServiceUnavailable)
			if header.Get("X-Amz-Retry-After") == "" || !strings.Contains(body, "not executed") || d.outOfMemory.Count() != uint64(i+1) {
				t.Errorf("request %d: counted %d: %v %s", i, d.outOfMemory.Count(), header, body)
			}
		}
	})
}

func TestRejectedBodyIsPaced(t *testing.T) {
	const size, largestRead = 1 << 20, 64 << 10
	eachDoor(t, func(t *testing.T, d *door) {
		d.open(Config{Flow: newFlow(0, time.Millisecond)}, stored{})
		d.congest("jobs")
		d.dial().send(post(sendTarget, sendBody("jobs", size))).want(http.StatusServiceUnavailable)
		if got := d.pacedReads.Load(); got < size/largestRead {
			t.Errorf("%d reads were paced, want at least %d", got, size/largestRead)
		}
	})
}

func TestChunkedBodyReservesMemoryByActualSize(t *testing.T) {
	d := &door{t: t}
	d.open(Config{}, backendFunc(func(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
		if held := d.cfg.Flow.Stats().RequestBytes; held < large || held > 3*large {
			t.Errorf("the request holds %d bytes", held)
		}
		return stored{}.Do(ctx, req)
	}))
	d.dial().send(chunked(sendBody("jobs", large))).want(http.StatusOK)
}

func TestDisconnectEndsWaitForAdmission(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs POLLRDHUP")
	}
	eachDoor(t, func(t *testing.T, d *door) {
		d.open(Config{}, nil)
		d.congest("jobs")
		c := d.dial().send(post(sendTarget, sendBody("jobs", large)))
		d.awaitWaiting(1)
		c.Close()
		d.awaitWaiting(0)
	})
}

func TestWaitForSendWindowEndsOnlyWithDisconnect(t *testing.T) {
	eachDoor(t, func(t *testing.T, d *door) {
		d.open(Config{}, backendFunc(func(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
			ticket, _, err := d.cfg.Flow.AdmitSend(ctx, 0, req)
			ticket.Release()
			return &wire.SendMessageResponse{}, err
		}))
		huge, c := &wire.SendMessageRequest{}, d.dial()
		huge.Name, huge.MessageBody = "jobs", strings.Repeat("a", flow.DefaultBudget/32)
		for _, stays := range []bool{true, true, false} {
			window, _, _ := d.cfg.Flow.AdmitSend(t.Context(), 0, huge)
			c.send(post(sendTarget, sendBody("jobs", 1)))
			if d.awaitWaiting(1); stays {
				window.Release()
				c.want(http.StatusOK)
			}
		}
		c.Close()
		d.awaitWaiting(0)
	})
}

func TestWaitingRequestIsNotEvicted(t *testing.T) {
	d := &door{t: t}
	d.open(Config{MaxConnections: 2}, stored{})
	release := d.congest("jobs")
	waiting := d.dial().send(post(sendTarget, sendBody("jobs", large)))
	d.awaitWaiting(1)
	idle := d.dial()
	d.dial()
	if _, err := idle.in.ReadByte(); err != io.EOF {
		t.Fatalf("the idle connection was not evicted: %v", err)
	}
	release()
	waiting.want(http.StatusOK)
}

func TestLargeHeaderWaitsForMemory(t *testing.T) {
	eachDoor(t, func(t *testing.T, d *door) {
		d.open(Config{}, stored{})
		release, header := d.congest("unauthenticated clients"), "X-Note: "+strings.Repeat("a", large)+"\r\n"
		complete, abandoned := d.dial().send(post(sendTarget+header, sendBody("jobs", 1))), d.dial().send("GET / HTTP/1.1\r\n"+header)
		d.awaitWaiting(2)
		release()
		complete.want(http.StatusOK)
		abandoned.Close()
		d.awaitFreeMemory()
	})
}

func TestManyUnauthenticatedAddressesDoNotDelayKnownClient(t *testing.T) {
	lookup := func(_ context.Context, key string) (sigv4.Credential, *wire.Error) {
		return map[string]sigv4.Credential{"WORKER": {Secret: "secret"}}[key], nil
	}
	verifier, err := sigv4.NewVerifier(sigv4.Config{Now: time.Now, Lookup: lookup})
	must(t, err)
	eachDoor(t, func(t *testing.T, d *door) {
		d.open(Config{SQS: httpapi.Config{Verifier: verifier, Policies: true}, TrustForwarded: true}, stored{})
		call := func(c *caller, key, body string, status int) {
			must(t, signedCall{action: "SendMessage", key: key, body: body}.request(t).Write(c))
			c.want(status)
		}
		known := d.dial()
		call(known, "WORKER", sendBody("jobs", 1), http.StatusOK)
		const addresses, admitted = 30, 12
		for i := range addresses {
			const head = "POST / HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: 192.0.2.%d\r\nContent-Length: 2000000\r\n\r\n"
			d.dial().send(fmt.Sprintf(head, i) + sendBody("jobs", large))
		}
		d.awaitWaiting(addresses - admitted)
		call(known, "WORKER", sendBody("jobs", 1)+strings.Repeat(" ", 3<<19), http.StatusOK) // beyond the express allowance
		call(d.dial(), "NOBODY", sendBody("jobs", large), http.StatusForbidden)
	})
}
