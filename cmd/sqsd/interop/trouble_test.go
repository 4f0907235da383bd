//go:build interop

package interop

import (
	"bytes"
	"context"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/sigv4"
)

// trouble serves faults from which clients must recover. /busy and /ahead are the server's front end with a backend that fails every other
// request. /busy accepts any caller, and /ahead verifies signatures with a clock that is an hour ahead.
func trouble(t *testing.T, elsewhere http.HandlerFunc) http.Handler {
	t.Helper()
	ahead := func() time.Time { return time.Now().Add(time.Hour) }
	verifier, err := sigv4.NewVerifier(sigv4.Config{
		Lookup: func(_ context.Context, key string) (sigv4.Credential, *wire.Error) {
			if key != accessKey {
				return sigv4.Credential{}, nil
			}
			return sigv4.Credential{Secret: secretKey}, nil
		},
		Now: ahead, Region: region,
	})
	if err != nil {
		t.Fatal(err)
	}
	front := func(config httpapi.Config) http.Handler {
		h, err := httpapi.NewHandler(new(busyBackend), config)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	busy, late := front(httpapi.Config{}), front(httpapi.Config{Verifier: verifier})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch strings.TrimSuffix(r.URL.Path, "/") {
		case "/busy":
			r.URL.Path = "/"
			busy.ServeHTTP(w, r)
		case "/ahead":
			w.Header().Set("Date", ahead().UTC().Format(http.TimeFormat))
			late.ServeHTTP(w, r)
		default:
			elsewhere(w, r)
		}
	})
}

// busyBackend alternates between a no-leader error and an empty list of queues.
type busyBackend struct{ calls atomic.Int64 }

func (b *busyBackend) Do(context.Context, wire.Request) (wire.Response, *wire.Error) {
	if b.calls.Add(1)%2 == 1 {
		return nil, wire.Errorf(wire.ServiceUnavailable, "There is no leader.")
	}
	return new(wire.ListQueuesResponse), nil
}

// damage changes the first digit of every digest with the given name in a response body.
func damage(body []byte, member string) []byte {
	digest := regexp.MustCompile(regexp.QuoteMeta(member) + `("?[>:]"?)[0-9a-f]`)
	return digest.ReplaceAllFunc(body, func(m []byte) []byte {
		flipped := byte('0')
		if bytes.HasSuffix(m, []byte("0")) {
			flipped = '1'
		}
		return append(bytes.Clone(m[:len(m)-1]), flipped)
	})
}
