package golden

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// ledger records what a release has acknowledged. The sets store it, so its fields can only be added to.
type ledger struct {
	Time  time.Time // of the last result
	Peers []string  // the addresses in the data directories of a cluster
	// Queues has every queue by name. The messages of a move task are listed in its destination.
	Queues map[string]*queue
	// Published has the messages of the FIFO topic, if the release has topics.
	Published []message
	// Keys starts with an administrator's key.
	Keys []key
	// Token is a web identity token for the role, and Quota the prefix of a quota, if the release has them.
	Token, Quota string
}

type queue struct {
	Attributes, Tags map[string]string
	Messages         []*message // in the order of their arrival
}

// message is identified by its body.
type message struct {
	Body string
	ID   string // empty if the server chose one without a response: in a move task, or for a topic's copy
	Kind string // a message attribute

	Group, DeduplicationID, Sequence string

	Receives int
	Handle   string // set while the message is in flight
	Delayed  bool
	Gone     bool // deleted, or moved to another queue
}

type key struct {
	AccessKeyId, SecretAccessKey, SessionToken string
	// Rejection is the error code of a receive with this key, or empty if that succeeds.
	Rejection string
}

func (l *ledger) write(t *testing.T, dir string) {
	l.Time = time.Now().UTC()
	text, err := json.Marshal(l, json.Deterministic(true), json.OmitZeroStructFields(true), jsontext.Multiline(true))
	must(t, err)
	writeFile(t, filepath.Join(dir, ledgerFile), text)
}

func readLedger(t *testing.T, dir string) *ledger {
	text, err := os.ReadFile(filepath.Join(dir, ledgerFile))
	must(t, err)
	l := &ledger{}
	must(t, json.Unmarshal(text, l, json.RejectUnknownMembers(true)))
	return l
}

func (q *queue) add(m message) { q.Messages = append(q.Messages, &m) }

// where returns the messages that the queue holds and that meet a condition.
func (q *queue) where(condition func(*message) bool) (found []*message) {
	for _, m := range q.Messages {
		if !m.Gone && condition(m) {
			found = append(found, m)
		}
	}
	return found
}

func isVisible(m *message) bool  { return !isInFlight(m) && !isDelayed(m) }
func isInFlight(m *message) bool { return m.Handle != "" }
func isDelayed(m *message) bool  { return m.Delayed }
