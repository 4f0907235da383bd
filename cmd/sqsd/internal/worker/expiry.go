package worker

import (
	"context"
	"errors"
	"math"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/wire"
)

// An expired message is lost, but a dead letter can be redriven. If the dead-letter queue keeps a message longer, the worker therefore
// protects it only for the first half of its retention period, which leaves the second half for using up its receives.

type deadLetterQueue struct {
	arn       string
	retention time.Duration // 0 if unknown
	isDenied  bool          // the worker does not ask again, because repeated denials raise an alert
}

// readDeadLetterQueue keeps the last known retention period after a temporary error.
func (q *queue) readDeadLetterQueue(ctx context.Context, arn string) deadLetterQueue {
	d := deadLetterQueue{arn: arn}
	if a := q.attributes.Load(); a != nil && a.deadLetters.arn == arn {
		d = a.deadLetters
	}
	if arn == "" || d.isDenied {
		return d
	}

	url := q.QueueURL[:strings.LastIndexAny(strings.TrimRight(q.QueueURL, "/"), "/:")+1] + arn[strings.LastIndex(arn, ":")+1:]
	out, err := (*q.client.Load()).GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: &url, AttributeNames: []types.QueueAttributeName{wire.AttrMessageRetentionPeriod},
	})
	if err != nil {
		_, isMissing := errors.AsType[*types.QueueDoesNotExist](err)
		if isMissing || isFinal(err) {
			return deadLetterQueue{arn: arn, isDenied: !isMissing}
		}
		return d
	}

	d.retention, _ = time.ParseDuration(out.Attributes[wire.AttrMessageRetentionPeriod] + "s")
	return d
}

// keepsDeadLettersLonger reports whether a move to the dead-letter queue is known to postpone a message's expiry. It restarts the
// retention period only in a FIFO queue.
func (a *queueAttributes) keepsDeadLettersLonger() bool {
	if wire.IsFIFO(a.deadLetters.arn) {
		return a.deadLetters.retention >= a.retention
	}
	return a.deadLetters.retention > a.retention
}

func (a *queueAttributes) hasUnknownDeadLetterQueue() bool {
	return a.maxReceives > 0 && a.deadLetters.retention == 0
}

// expiryWarning returns why the worker cannot rely on the dead-letter queue, or "" if it can or there is none.
func (a *queueAttributes) expiryWarning() string {
	switch {
	case a == nil || a.maxReceives == 0 || a.deadLetters.retention >= a.retention:
		return ""
	case a.deadLetters.isDenied:
		return "messages can expire during a long outage: allow sqs:GetQueueAttributes on the dead-letter queue, and restart the worker"
	case a.hasUnknownDeadLetterQueue():
		return "messages can expire during a long outage: the dead-letter queue is missing or unavailable"
	}
	return "the dead-letter queue deletes messages sooner than its source: raise its MessageRetentionPeriod above the source's"
}

// overdueMargin covers clock skew, and a server that expires messages a little late.
const overdueMargin = 10 * time.Second

// slack returns the time until the first of some messages expires soon. Without a dead-letter queue that would keep them longer,
// it is unlimited.
func (q *queue) slack(messages ...wire.Message) time.Duration {
	a := q.attributes.Load()
	slack := time.Duration(math.MaxInt64)
	if a.maxReceives == 0 || a.retention == 0 || !a.keepsDeadLettersLonger() {
		return slack
	}

	for _, m := range messages {
		start, isKnown := m.RetentionStart()
		age := time.Since(time.UnixMilli(int64(start)))
		// If the message should have expired before its call, the server postpones expiry or a clock is wrong.
		isOverdue := age > a.retention+q.Timeout+overdueMargin
		if isKnown && !isOverdue {
			slack = min(slack, a.retention/2-age)
		}
	}
	return max(slack, 0)
}

func (q *queue) expiresSoon(messages ...wire.Message) bool { return q.slack(messages...) == 0 }

// bypassLinger is how long a bypass outlasts a success, because a rate-limited target has some.
const bypassLinger = time.Minute

// bypass turns the worker into a plain consumer after the failure of a message that expires soon: every failure counts, and none causes a
// pause. At the pace of probes, the backlog behind that message would expire untried.
type bypass struct {
	awaitsSuccess bool      // a message that expires soon has failed, and no call has succeeded since
	until         time.Time // bypassLinger after the success that followed such a failure
}

func (b *bypass) isOn(now time.Time) bool { return b.awaitsSuccess || now.Before(b.until) }

func (b *bypass) recordFailure(a attempt) { b.awaitsSuccess = b.awaitsSuccess || a.expiresSoon }

func (b *bypass) recordSuccess(now time.Time) {
	if b.awaitsSuccess {
		*b = bypass{until: now.Add(bypassLinger)}
	}
}
