package testserver

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/testserver/chaos"
	"sqsd/wire"
)

// ControlPath is the prefix of the routes that tests use to control the server:
//
//	POST advance?seconds=31      advances the clock (older name: forward)
//	POST purge                   deletes all messages from all queues
//	GET  messages?queue=NAME     lists all messages in a queue
//	POST chaos?seed=7            starts fault injection, see package chaos
//	POST chaos                   stops fault injection
const ControlPath = "/_sqsd/"

// Control returns the handler for the routes under [ControlPath].
func (s *Server) Control() http.Handler {
	mux := http.NewServeMux()
	advance := respond(func(r *http.Request) (any, error) {
		seconds, err := strconv.ParseFloat(r.FormValue("seconds"), 64)
		if err != nil || !(seconds >= 0 && seconds <= maxAdvance.Seconds()) {
			return nil, errors.New("seconds must be a number from 0 to 315360000 (ten years)")
		}
		return nil, s.Advance(time.Duration(seconds * float64(time.Second)))
	})
	mux.Handle("POST "+ControlPath+"advance", advance)
	mux.Handle("POST "+ControlPath+"forward", advance)
	mux.Handle("POST "+ControlPath+"purge", respond(func(r *http.Request) (any, error) { return nil, s.Purge(r.Context()) }))
	mux.Handle("GET "+ControlPath+"messages", respond(func(r *http.Request) (any, error) {
		seen, err := s.Messages(r.Context(), r.FormValue("queue"))
		all := make([]shownMessage, len(seen))
		for i := range seen {
			m := &seen[i]
			all[i] = shownMessage{m.Message.MessageID, m.Message.Body, m.State, m.Until, m.Message.Attributes, m.Message.MessageAttributes}
		}
		return all, err
	}))
	mux.Handle("POST "+ControlPath+"chaos", respond(func(r *http.Request) (any, error) {
		seed := r.FormValue("seed")
		if seed == "" {
			s.StopChaos()
			return nil, nil
		}
		plan, err := chaos.Parse(seed)
		if err != nil {
			return nil, fmt.Errorf("seed %w", err)
		}
		s.StartChaos(*plan)
		return nil, nil
	}))
	return mux
}

// shownMessage is a message in the words of SQS.
type shownMessage struct {
	MessageID         string `json:"MessageId"`
	Body              string
	State             wire.MessageState
	Until             wire.Time `json:",omitzero"` // when it can be received again
	Attributes        wire.Pairs
	MessageAttributes wire.MessageAttributes
}

// respond adapts do to HTTP. The response is an error, a JSON value, or empty.
func respond(do func(*http.Request) (any, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		found, err := do(r)
		switch refused, isRefusal := errors.AsType[*wire.Error](err); {
		case isRefusal:
			http.Error(w, refused.Text, refused.Code.Status())
		case err != nil:
			http.Error(w, err.Error(), http.StatusBadRequest)
		case found == nil:
			w.WriteHeader(http.StatusNoContent)
		default:
			w.Header().Set("Content-Type", "application/json")
			json.MarshalWrite(w, found)
		}
	})
}
