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
	Twice, Undeleted, Reordered, Empty, Lost, Partial, Unavailable, Throttled, Lagging, Resent float64
}

// kind is a kind of fault. AWS documents each of them.
type kind struct {
	name        string
	rate        func(*Rates) *float64
	defaultRate float64
	perAction   bool // a message draws it separately for each action
}

// The kinds, with where they can happen and what AWS says.
var (
	// On a standard queue a received message stays visible, so that another receive can return it too. "More than one copy of a
	// message might be delivered" (Developer Guide, Amazon SQS standard queues).
	twice = kind{"twice", func(r *Rates) *float64 { return &r.Twice }, 0.1, false}
	// On a standard queue a message is delivered again after it was deleted. "It is possible to receive a message even after you delete it"
	// (API Reference, DeleteMessage).
	undeleted = kind{"undeleted", func(r *Rates) *float64 { return &r.Undeleted }, 0.1, false}
	// On a standard queue a message comes one receive later than those behind it. "Messages may occasionally arrive out of order" (Developer
	// Guide, Amazon SQS standard queues).
	reordered = kind{"reordered", func(r *Rates) *float64 { return &r.Reordered }, 0.2, false}
	// On a standard queue a short poll returns nothing, although messages are available. "You might not receive any messages in a
	// particular ReceiveMessage response" (API Reference, ReceiveMessage).
	empty = kind{"empty", func(r *Rates) *float64 { return &r.Empty }, 0.1, false}
	// A receive takes effect, but returns an error: its messages stay in flight until their timeout. "It is possible for a consumer to not
	// receive a message even when Amazon SQS marks the message as delivered" (Developer Guide, Avoiding inconsistent message processing).
	lost = kind{"lost", func(r *Rates) *float64 { return &r.Lost }, 0.05, false}
	// Single entries of a batch fail. "You should check for batch errors even when the call returns an HTTP status code of 200" (API
	// Reference, SendMessageBatch).
	partial = kind{"partial", func(r *Rates) *float64 { return &r.Partial }, 0.05, true}
	// A call that works with messages is rejected with 503, without being executed. "Your system should be prepared to retry any request that
	// receives a 503 code" (API Reference of 2011-10-01, Common Errors).
	unavailable = kind{"unavailable", func(r *Rates) *float64 { return &r.Unavailable }, 0.02, true}
	// Such a call fails with RequestThrottled. "The request was denied due to request throttling" (API Reference, DeleteMessage).
	throttled = kind{"throttled", func(r *Rates) *float64 { return &r.Throttled }, 0.02, true}
	// GetQueueAttributes returns the counts as they were at the previous call. They "may not achieve consistency until at least 1 minute after
	// the producers stop sending messages" (API Reference, GetQueueAttributes).
	lagging = kind{"lagging", func(r *Rates) *float64 { return &r.Lagging }, 0.3, false}
	// A standard queue or topic stores a send twice, under two message IDs. A producer "might introduce duplicates" if it "sends a message,
	// does not receive a response, and then resends the same message" (Amazon SQS FAQs), which every SDK does on its own.
	resent = kind{"resent", func(r *Rates) *float64 { return &r.Resent }, 0.05, false}
)

var kinds = []kind{twice, undeleted, reordered, empty, lost, partial, unavailable, throttled, lagging, resent}

// DefaultRates returns rates that expose most client bugs within a few dozen seeds, and still let a correct client make progress.
func DefaultRates(by Scheme) (r Rates) {
	for _, k := range kinds {
		*k.rate(&r) = k.defaultRate
	}
	if by == ByCall {
		r.Resent = 0 // released seeds keep their results
	}
	return r
}

// Scheme selects the key from which a seed's faults are drawn. See the package comment.
type Scheme int

// The schemes.
const (
	ByCall Scheme = iota
	ByBody
	ByOrder
)

var schemes = []string{ByCall: "call", ByBody: "body", ByOrder: "order"}

func (s Scheme) String() string { return schemes[s] }

// ParseScheme parses the name of a scheme.
func ParseScheme(name string) (Scheme, error) {
	i := slices.Index(schemes, name)
	if i < 0 {
		return 0, fmt.Errorf("has the unknown scheme by=%q: the schemes are %s", name, strings.Join(schemes, ", "))
	}
	return Scheme(i), nil
}

// Plan determines the injected faults. The zero Plan injects none.
type Plan struct {
	Seed  uint64
	Rates Rates
	By    Scheme
}

// String returns the plan in the form that Parse reads.
func (p Plan) String() string {
	text := strconv.FormatUint(p.Seed, 10)
	if p.By != ByCall {
		text += ",by=" + p.By.String()
	}
	if p.Rates != DefaultRates(p.By) {
		for _, rate := range p.Rates.LogValue().Group() {
			text += "," + rate.String()
		}
	}
	return text
}

// Parse parses a seed and its options, such as "7,by=body". With rates, as in "7,twice=0.5,lost=1", the other faults are off.
func Parse(text string) (*Plan, error) {
	parts := strings.Split(text, ",")
	seed, err := strconv.ParseUint(strings.TrimSpace(parts[0]), 10, 64)
	if err != nil {
		return nil, errors.New("must begin with a seed, a non-negative integer such as 7")
	}

	p := &Plan{Seed: seed}
	hasRates := false
	for _, option := range parts[1:] {
		name, value, _ := strings.Cut(option, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if name == "by" {
			if p.By, err = ParseScheme(value); err != nil {
				return nil, err
			}
			continue
		}

		at := slices.Index(Names(), name)
		if at < 0 {
			return nil, fmt.Errorf("names the unknown fault %q: the faults are %s", name, strings.Join(Names(), ", "))
		}
		if *kinds[at].rate(&p.Rates), err = strconv.ParseFloat(value, 64); err != nil {
			return nil, fmt.Errorf("needs a rate for %s, such as %[1]s=0.5", name)
		}
		hasRates = true
	}

	if !hasRates {
		p.Rates = DefaultRates(p.By)
	}
	return p, p.Rates.Check()
}

// Names returns the names of the faults that have a rate.
func Names() (all []string) {
	for _, k := range kinds {
		all = append(all, k.name)
	}
	return all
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
