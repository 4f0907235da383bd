package queue

import (
	"math"

	"sqsd/node/codec"
	"sqsd/wire"
	"sqsd/wire/units"
)

// bucket is the token bucket of a queue's delivery rate. The zero value is full.
//
// Receives and timers refill it. In between, its tokens are a lower bound. An empty bucket has a timer, so a bound of 0 is exact.
//
// For example, at 3 messages per second with a burst of 3, a message adds 1000 to the debt and a millisecond repays 3. Three messages
// empty the bucket with a debt of 3000. After 334 ms the debt is 1998, which leaves one whole token.
type bucket struct {
	// debt is the spent tokens, scaled to an integer so that no rate is rounded. A message adds the rate's period in milliseconds, and a
	// millisecond repays the rate's count.
	debt int64
	at   wire.Time // the latest refill
}

func (b *bucket) code(c *codec.Coder) {
	c.Int(&b.debt)
	c.Time(&b.at)
}

// tokens returns how many messages the rate allows.
func (b *bucket) tokens(r units.Rate) int {
	if r.Count == 0 {
		return math.MaxInt
	}
	return r.Burst - int(divideUp(b.debt, r.Period.Milliseconds()))
}

// nextToken returns when an empty bucket has a token again, or never if it is not empty.
func (b *bucket) nextToken(r units.Rate) wire.Time {
	if b.tokens(r) > 0 {
		return never
	}
	return b.at + wire.Time(divideUp(b.debt-int64(r.Burst-1)*r.Period.Milliseconds(), int64(r.Count)))
}

func (b *bucket) refill(r units.Rate, now wire.Time) {
	if r.Count == 0 || now <= b.at { // a split can move the queue to a shard whose time is earlier
		return
	}
	elapsed := min(int64(now-b.at), divideUp(b.debt, int64(r.Count)))
	b.debt = max(0, b.debt-elapsed*int64(r.Count))
	b.at = now
}

func (b *bucket) spend(r units.Rate, messages int) {
	b.debt += int64(messages) * r.Period.Milliseconds()
}

// changeRate converts a queue's bucket to a new rate. Spent tokens stay spent, up to the new burst. Fractions of a token are converted too,
// because rounding them up at every change would keep a slow rate from ever refilling.
func (m *Machine) changeRate(q *queue, to units.Rate) {
	switch b := &q.bucket; {
	case to == q.rate:
	case to.Count == 0, q.rate.Count == 0, m.format < codec.FormatSpentTokens:
		*b = bucket{}
	default:
		b.refill(q.rate, m.now)
		oldPeriod, period := q.rate.Period.Milliseconds(), to.Period.Milliseconds()
		whole, fraction := b.debt/oldPeriod, b.debt%oldPeriod // apart, so that no product overflows
		b.debt = min(whole*period+divideUp(fraction*period, oldPeriod), int64(to.Burst)*period)
	}
}

func divideUp(a, b int64) int64 { return (a + b - 1) / b }
