package worker

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"time"

	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/wire"
)

// outcome classifies a call by what it may have done. Only other calls show whether a failure is the target's or the message's.
type outcome int

const (
	// judged: the target has accepted or rejected each message on its merits.
	judged outcome = iota
	// unsent: there was no connection.
	unsent
	// unavailable: the handler has probably not run, so a retry has no side effects.
	unavailable
	// crashed: the handler has probably run, and has ended.
	crashed
	// abandoned: the handler may still run.
	abandoned
	// raised: a function has failed as a whole. As in Lambda, its batch returns after the visibility timeout.
	raised
)

// result is what became of a call.
type result struct {
	outcome outcome
	// errs has an entry for each message of the request.
	errs lambda.Results
	// retryAfter is the delay that an unavailable target asks for.
	retryAfter time.Duration
	// functionRan says that a function has seen the receipt handles, and may have set their visibility timeouts.
	functionRan bool
}

// job is a part of a received batch that is not settled yet. It belongs either to one slot or to the policy.
type job struct {
	messages []wire.Message
	lease    *lease
	received time.Time
	alone    bool // each message gets its own call

	started   event // of the last call
	failed    event // of the last failure; 0 before the first
	last      result
	tries     int // failed calls
	strikes   int // failed calls that followed the success of another message
	notBefore time.Time
	bytes     int // while it is held
}

// failure is a message that goes back to the queue.
type failure struct {
	wire.Message
	reason      error
	functionRan bool
}

var errBehindFailure = errors.New("an earlier message of its group failed")

// front returns the messages for the next call. A redelivered message goes alone, because it may be what failed its last batch.
func (j *job) front() []wire.Message {
	n := slices.IndexFunc(j.messages, isRedelivered)
	switch {
	case j.alone || n == 0:
		n = 1
	case n < 0:
		n = len(j.messages)
	}
	return j.messages[:n]
}

// partition sorts the messages by the result of a call. In a FIFO queue, a failure extends to the rest of its group, whatever the target
// says.
func (j *job) partition(r result, fifo bool) (handled []wire.Message, failed []failure, untried, rest []wire.Message) {
	var failedGroups []string
	for i, m := range j.messages {
		group := attribute(&m, "MessageGroupId")
		switch isBehind := fifo && slices.Contains(failedGroups, group); {
		case i >= len(r.errs) && isBehind:
			untried = append(untried, m)
		case i >= len(r.errs):
			rest = append(rest, m)
		case r.errs[i] != nil:
			failed, failedGroups = append(failed, failure{m, r.errs[i], r.functionRan}), append(failedGroups, group)
		case isBehind:
			failed = append(failed, failure{m, errBehindFailure, r.functionRan})
		default:
			handled = append(handled, m)
		}
	}
	return handled, failed, untried, rest
}

// tried splits a held job into the messages that its last call passed to the target, and the others.
func (j *job) tried() (tried, untried []wire.Message) {
	if j.last.outcome == unsent {
		return nil, j.messages
	}
	n := min(len(j.last.errs), len(j.messages))
	return j.messages[:n], j.messages[n:]
}

// part returns a job for some of the messages, without a history.
func (j *job) part(messages []wire.Message) *job {
	return &job{messages: messages, lease: j.lease, received: j.received, alone: j.alone}
}

// fail gives up some of the messages for one reason.
func (j *job) fail(messages []wire.Message, reason error) (failed []failure) {
	for _, m := range messages {
		failed = append(failed, failure{m, reason, j.last.functionRan})
	}
	return failed
}

func (j *job) id() string { return j.messages[0].MessageID }

// weigh returns the totals of held jobs.
func weigh(jobs []*job) (messages, bytes int) {
	for _, j := range jobs {
		messages, bytes = messages+len(j.messages), bytes+j.bytes
	}
	return messages, bytes
}

func size(messages []wire.Message) (n int) {
	for _, m := range messages {
		n += len(m.Body)
		for _, a := range m.MessageAttributes {
			n += len(a.StringValue) + len(a.BinaryValue)
		}
	}
	return n
}

func (r result) err() error { return cmp.Or(r.errs...) }

// mayHaveRun reports whether the handler may have had side effects.
func (r result) mayHaveRun() bool { return r.outcome != unsent && r.outcome != unavailable }

func attribute(m *wire.Message, name string) string {
	value, _ := m.Attributes.Get(name)
	return value
}

func receiveCount(m wire.Message) int {
	n, _ := strconv.Atoi(attribute(&m, "ApproximateReceiveCount"))
	return n
}

func isRedelivered(m wire.Message) bool { return receiveCount(m) > 1 }
