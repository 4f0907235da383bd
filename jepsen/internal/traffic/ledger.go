package traffic

import (
	"crypto/rand"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// Counts counts the failures on a queue.
type Counts struct {
	Rejected, Unknown, Stranded, Phantom int
	Errors                               map[string]int // by action and text, for one phase
}

// Add adds the numbers of more, but not its errors.
func (c *Counts) Add(more Counts) {
	c.Rejected += more.Rejected
	c.Unknown += more.Unknown
	c.Stranded += more.Stranded
	c.Phantom += more.Phantom
}

// Total returns the sum of the numbers.
func (c *Counts) Total() int { return c.Rejected + c.Unknown + c.Stranded + c.Phantom }

// PrintErrors prints the most frequent errors.
func (c *Counts) PrintErrors(queue string) {
	texts := slices.SortedFunc(maps.Keys(c.Errors), func(a, b string) int { return c.Errors[b] - c.Errors[a] })
	for _, text := range texts[:min(10, len(texts))] {
		fmt.Fprintf(os.Stderr, "%14d %s %s\n", c.Errors[text], queue, text)
	}
}

// Ledger records what becomes of a queue's messages. Each attempt to send is a message of its own.
type Ledger struct {
	From, To time.Time // the measured period; without To, it has no end

	ids            sync.Map // from the hash of a body of NewMessage to its ID
	mu             sync.Mutex
	messages       []message // by ID
	sent, received int       // in the measured period
	counts         Counts
}

type message struct{ acknowledged, rejected, received bool }

func (l *Ledger) measuring() bool {
	return time.Since(l.From) >= 0 && (l.To.IsZero() || time.Until(l.To) > 0)
}

var bodySeed = maphash.MakeSeed()

// NewMessage returns a body of at least size bytes for an SDK client, which passes the outcome of its send through record. The body is
// unique, so that a message that an earlier run has left in the queue cannot hide a loss.
func (l *Ledger) NewMessage(size int) (body string, record func(error) error) {
	id := l.newID()
	body = rand.Text()
	body += string(padding(max(0, size-len(body))))
	l.ids.Store(maphash.String(bodySeed, body), id)
	return body, func(err error) error {
		l.recordSend(id, err)
		return err
	}
}

// Receive records that such a client has received bodies.
func (l *Ledger) Receive(bodies ...string) {
	for _, body := range bodies {
		id := -1
		if known, ok := l.ids.Load(maphash.String(bodySeed, body)); ok {
			id = known.(int)
		}
		l.recordDelivery(id)
	}
}

func (l *Ledger) newID() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages = append(l.messages, message{})
	return len(l.messages) - 1
}

func (l *Ledger) recordSend(id int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages[id].acknowledged = err == nil
	l.messages[id].rejected = errors.Is(err, errRejected)
	if err == nil && l.measuring() {
		l.sent++
	}
}

func (l *Ledger) recordDelivery(id int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if id < 0 || id >= len(l.messages) || l.messages[id].received {
		l.counts.Phantom++
		return
	}

	l.messages[id].received = true
	if l.measuring() {
		l.received++
	}
}

func (l *Ledger) recordError(action string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if errors.Is(err, errRejected) {
		l.counts.Rejected++
	} else {
		l.counts.Unknown++
	}

	if failed, ok := errors.AsType[*net.OpError](err); ok {
		err = failed.Err // without the ports, which would make each text unique
	}
	if l.counts.Errors == nil {
		l.counts.Errors = map[string]int{}
	}
	l.counts.Errors[action+": "+err.Error()]++
}

// Sent returns the messages that have been sent in the measured period.
func (l *Ledger) Sent() int {
	sent, _ := l.Measured()
	return sent
}

// Measured returns the messages that have been sent and received in the measured period.
func (l *Ledger) Measured() (sent, received int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sent, l.received
}

// Audit compares the deliveries with the outcomes of the sends. No send may be in progress.
func (l *Ledger) Audit() Counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.counts
	for _, m := range l.messages {
		switch {
		case m.acknowledged && !m.received:
			c.Stranded++
		case m.rejected && m.received:
			c.Phantom++
		}
	}
	return c
}
