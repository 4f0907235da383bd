package chaos

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
)

// Rates holds the probability of each fault, from 0 (never) to 1 (at every opportunity).
type Rates struct {
	Twice, Undeleted, Reordered, Empty, Lost, Partial, Unavailable, Throttled, Lagging float64
}

// kind is a kind of fault. AWS documents each of them.
type kind struct {
	name        string
	rate        func(*Rates) *float64
	defaultRate float64
}

// The kinds, with where they can happen and what AWS says.
var (
	// On a standard queue a message that was received stays visible, so that another receive can have it as well. "More than one copy of a
	// message might be delivered" (Developer Guide, Amazon SQS standard queues).
	twice = kind{"twice", func(r *Rates) *float64 { return &r.Twice }, 0.1}
	// On a standard queue a message is delivered again after it was deleted. "It is possible to receive a message even after you delete it"
	// (API Reference, DeleteMessage).
	undeleted = kind{"undeleted", func(r *Rates) *float64 { return &r.Undeleted }, 0.1}
	// On a standard queue a message comes one receive later than those behind it. "Messages may occasionally arrive out of order" (Developer
	// Guide, Amazon SQS standard queues).
	reordered = kind{"reordered", func(r *Rates) *float64 { return &r.Reordered }, 0.2}
	// On a standard queue a receive that does not wait finds nothing, though there are messages. "You might not receive any messages in a
	// particular ReceiveMessage response" (API Reference, ReceiveMessage).
	empty = kind{"empty", func(r *Rates) *float64 { return &r.Empty }, 0.1}
	// Messages are received, and an error is the answer: they are in flight until their timeout ends. "It is possible for a consumer to not
	// receive a message even when Amazon SQS marks the message as delivered" (Developer Guide, Avoiding inconsistent message processing).
	lost = kind{"lost", func(r *Rates) *float64 { return &r.Lost }, 0.05}
	// Single entries of a batch fail. "You should check for batch errors even when the call returns an HTTP status code of 200" (API
	// Reference, SendMessageBatch).
	partial = kind{"partial", func(r *Rates) *float64 { return &r.Partial }, 0.05}
	// A call that works with messages is answered 503, and was not carried out. "Your system should be prepared to retry any request that
	// receives a 503 code" (API Reference of 2011-10-01, Common Errors).
	unavailable = kind{"unavailable", func(r *Rates) *float64 { return &r.Unavailable }, 0.02}
	// Such a call is refused as RequestThrottled. "The request was denied due to request throttling" (API Reference, DeleteMessage).
	throttled = kind{"throttled", func(r *Rates) *float64 { return &r.Throttled }, 0.02}
	// GetQueueAttributes has the counts of the time when it was called before. They "may not achieve consistency until at least 1 minute after
	// the producers stop sending messages" (API Reference, GetQueueAttributes).
	lagging = kind{"lagging", func(r *Rates) *float64 { return &r.Lagging }, 0.3}
)

var kinds = []kind{twice, undeleted, reordered, empty, lost, partial, unavailable, throttled, lagging}

// DefaultRates returns rates that expose most client bugs within a few dozen seeds, and still let a correct client make progress.
func DefaultRates() (r Rates) {
	for _, k := range kinds {
		*k.rate(&r) = k.defaultRate
	}
	return r
}

// Plan determines the injected faults.
type Plan struct {
	Seed  uint64
	Rates Rates
}

// Parse parses a seed with the default rates ("7"), or a seed with the only faults to inject ("7,twice=0.5,lost=1").
func Parse(text string) (*Plan, error) {
	seed, rates, some := strings.Cut(text, ",")
	n, err := strconv.ParseUint(strings.TrimSpace(seed), 10, 64)
	if err != nil {
		return nil, errors.New("must begin with a seed, a non-negative integer such as 7")
	}
	p := &Plan{Seed: n}
	if !some {
		p.Rates = DefaultRates()
		return p, nil
	}
	for one := range strings.SplitSeq(rates, ",") {
		name, rate, _ := strings.Cut(one, "=")
		at := slices.IndexFunc(kinds, func(k kind) bool { return k.name == strings.TrimSpace(name) })
		if at < 0 {
			return nil, fmt.Errorf("names the unknown fault %q: the faults are %s", name, names())
		}
		if *kinds[at].rate(&p.Rates), err = strconv.ParseFloat(strings.TrimSpace(rate), 64); err != nil {
			return nil, fmt.Errorf("needs a rate for %s, such as %s=0.5", name, kinds[at].name)
		}
	}
	return p, p.Rates.Check()
}

func names() string {
	var all []string
	for _, k := range kinds {
		all = append(all, k.name)
	}
	return strings.Join(all, ", ")
}

// Check rejects rates outside the range from 0 to 1.
func (r *Rates) Check() error {
	for _, k := range kinds {
		if rate := *k.rate(r); !(rate >= 0 && rate <= 1) {
			return fmt.Errorf("the rate of %s is %v: it must be from 0 (never) to 1 (always)", k.name, rate)
		}
	}
	return nil
}

// LogValue implements slog.LogValuer. It omits zero rates.
func (r Rates) LogValue() slog.Value {
	var set []slog.Attr
	for _, k := range kinds {
		if rate := *k.rate(&r); rate > 0 {
			set = append(set, slog.Float64(k.name, rate))
		}
	}
	return slog.GroupValue(set...)
}
