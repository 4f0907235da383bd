package api

import (
	"net/http"
	"sync"

	"sqsd/wire/httpapi"
)

// front is the part of an endpoint that depends on the cluster's settings.
type front struct {
	sqs       httpapi.Config
	forwarded Forwarded
	handler   func() (http.Handler, error) // built on first use, when the backend is known
}

// Reconfigure replaces Config.SQS and Config.TrustForwarded for later requests.
func (e *Endpoint) Reconfigure(sqs httpapi.Config, forwarded Forwarded) {
	sqs.Flow = flowOf
	sqs.Access = forwarded.access
	e.front.Store(&front{sqs, forwarded, sync.OnceValues(func() (http.Handler, error) {
		observing := sqs
		observing.Observe = e.observe
		return httpapi.NewHandler(e.backend, observing)
	})})
}

func (e *Endpoint) isSigned() bool { return e.front.Load().sqs.Verifier != nil }

func (e *Endpoint) serveSQS(w http.ResponseWriter, r *http.Request) {
	h, err := e.front.Load().handler()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}

	c := connectionOf(r.Context())
	c.request = r
	h.ServeHTTP(w, r)
	c.request = nil
}

// awaitSettings reports whether a request may proceed, and otherwise rejects it.
func (e *Endpoint) awaitSettings(w http.ResponseWriter, r *http.Request) bool {
	if e.cfg.Await == nil {
		return true
	}
	err := e.cfg.Await(r.Context())
	if err != nil {
		w.Header().Set("Connection", "close") // the body is unread
		httpapi.Reject(w, r, err)
	}
	return err == nil
}
