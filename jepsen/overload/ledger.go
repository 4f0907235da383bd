//go:build linux

package main

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// counts is what did not succeed on a queue.
type counts struct {
	Rejected, Unknown, Stranded, Phantom int
	Errors                               map[string]int // by action and text, for one phase
}

func (c *counts) add(more counts) {
	c.Rejected += more.Rejected
	c.Unknown += more.Unknown
	c.Stranded += more.Stranded
	c.Phantom += more.Phantom
}

func (c *counts) total() int { return c.Rejected + c.Unknown + c.Stranded + c.Phantom }

// printErrors prints the most frequent errors.
func (c *counts) printErrors(queue string) {
	texts := slices.SortedFunc(maps.Keys(c.Errors), func(a, b string) int { return c.Errors[b] - c.Errors[a] })
	for _, text := range texts[:min(10, len(texts))] {
		fmt.Fprintf(os.Stderr, "%14d %s %s\n", c.Errors[text], queue, text)
	}
}

// ledger records what becomes of a queue's messages. Each attempt to send is a message of its own.
type ledger struct {
	from, to time.Time // the measured period

	mu             sync.Mutex
	messages       []message // by ID
	sent, received int       // in the measured period
	counts         counts
}

type message struct{ acknowledged, rejected, received bool }

func (l *ledger) measuring() bool { return time.Since(l.from) >= 0 && time.Until(l.to) > 0 }

func (l *ledger) newID() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages = append(l.messages, message{})
	return len(l.messages) - 1
}

func (l *ledger) recordSend(id int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages[id].acknowledged, l.messages[id].rejected = err == nil, errors.Is(err, errRejected)
	if err == nil && l.measuring() {
		l.sent++
	}
}

func (l *ledger) recordDelivery(id int) {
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

func (l *ledger) recordError(action string, err error) {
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

// audit compares the deliveries with the outcomes of the sends. No request may be in progress.
func (l *ledger) audit() counts {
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
