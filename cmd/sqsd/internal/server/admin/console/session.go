package console

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"time"
)

const (
	// sessionLifetime is how long a login lasts.
	sessionLifetime = 12 * time.Hour
	// maxSessions limits the sessions of one access key. A further login ends the oldest.
	maxSessions = 256
)

// Sessions has the console's sessions on one node. They exist only in memory, so a restart ends them. The zero value is empty, and safe for
// concurrent use.
type Sessions struct {
	mu   sync.Mutex
	byID map[string]session
}

type session struct {
	accessKey, secret string
	ends              time.Time
}

// sessionID identifies the session of a token without revealing the token, to a peer or by the timing of a lookup.
func sessionID(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

// add starts a session, and returns its token.
func (s *Sessions) add(accessKey, secret string, now time.Time) (token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID == nil {
		s.byID = map[string]session{}
	}
	s.prune(accessKey, now)

	token = rand.Text()
	s.byID[sessionID(token)] = session{strings.Clone(accessKey), secret, now.Add(sessionLifetime)}
	return token
}

// prune removes the expired sessions, and the oldest one of an access key that is at its limit.
func (s *Sessions) prune(accessKey string, now time.Time) {
	var count int
	var oldest string
	for id, other := range s.byID {
		switch {
		case !now.Before(other.ends):
			delete(s.byID, id)
		case other.accessKey == accessKey:
			count++
			if oldest == "" || other.ends.Before(s.byID[oldest].ends) {
				oldest = id
			}
		}
	}

	if count >= maxSessions {
		delete(s.byID, oldest)
	}
}

func (s *Sessions) get(token string, now time.Time) (_ session, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, ok := s.byID[sessionID(token)]
	return found, ok && now.Before(found.ends)
}

func (s *Sessions) end(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byID, id)
}

// A node that handles a logout sends endRequest and a session's ID to the peer that has the session. Releases must agree on these texts.
const endRequest, endResponse = "end console session ", "ended"

// Respond handles a peer's request to end a session. It returns false for any other request.
func (s *Sessions) Respond(request []byte) (response []byte, ok bool) {
	id, ok := strings.CutPrefix(string(request), endRequest)
	if !ok {
		return nil, false
	}
	s.end(id)
	return []byte(endResponse), true
}
