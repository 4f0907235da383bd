package value

import (
	"fmt"

	"sqsd/wire"
)

// BackoffFault explains why a queue's [wire.RetryBackoffTag] is not in effect, with the command that corrects it. inEffect is the queue's
// [wire.AttrRetryBackoff]. The result is empty if the two agree.
func BackoffFault(queue, tag, inEffect string) string {
	b, err := wire.ParseBackoff(tag)
	switch {
	case err != nil:
		return fmt.Sprintf("%q is invalid (%v); run sqsd queue set %s --retry-backoff SCHEDULE", tag, err, queue)
	case b.String() == inEffect:
		return ""
	case b == wire.Backoff{}:
		return fmt.Sprintf("the queue still uses %q; run sqsd queue set %s --retry-backoff off", inEffect, queue)
	}
	return fmt.Sprintf("%q is inactive; run sqsd queue set %s --retry-backoff '%s'", tag, queue, b)
}
