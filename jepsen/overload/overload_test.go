//go:build linux

package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
)

func TestAuditComparesDeliveriesWithOutcomes(t *testing.T) {
	const size = 20_000
	for name, test := range map[string]struct {
		status     int
		text       string
		deliveries int32
		want       counts
	}{
		"delivered":              {200, "{}", 1, counts{}},
		"stranded":               {200, "{}", 0, counts{Stranded: 1}},
		"delivered twice":        {200, "{}", 2, counts{Phantom: 1}},
		"rejected":               {503, "nothing was stored", 0, counts{Rejected: 1}},
		"rejected but delivered": {503, "nothing was stored", 1, counts{Rejected: 1, Phantom: 1}},
		"timed out":              {503, "the request may have been executed", 1, counts{Unknown: 1}},
		"internal error":         {500, "", 0, counts{Unknown: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			var receives atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch action := r.Header.Get("X-Amz-Target"); {
				case action == "AmazonSQS.SendMessage":
					w.WriteHeader(test.status)
					io.WriteString(w, test.text)
				case action == "AmazonSQS.ReceiveMessage" && receives.Add(1) <= test.deliveries:
					w.(http.Flusher).Flush() // makes the response chunked
					fmt.Fprintf(w, `{"Messages":[{"ReceiptHandle":"h","Body":"%s"}]}`, strings.Repeat("0", size))
				}
			}))
			defer server.Close()
			c := newClient(server.Listener.Addr().String(), "q", size, &ledger{})
			c.send()
			c.drain()
			got := c.ledger.audit()
			if got.Errors = nil; !reflect.DeepEqual(got, test.want) {
				t.Errorf("got %+v, want %+v", got, test.want)
			}
		})
	}
}

func TestRampContinuesPastOneDipAndStopsAtThePlateau(t *testing.T) {
	steps := ramp{40, 35, 85, 96, 100, 90}
	for n := range len(steps) + 1 {
		if got := steps[:n].done(); got != (n == len(steps)) {
			t.Errorf("done after %v: %v", steps[:n], got)
		}
	}
	if got := steps.clientsFor(80); got != 12 {
		t.Errorf("%d clients reach the rate, want 12", got)
	}
}
