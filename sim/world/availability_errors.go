package world

import (
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/wire"
)

// The oracle reads a 503 as a user of docs/reference/errors.md would. It must not use wire.Reason, or it would share the mistakes of that
// table.

// phrase is the part of a 503's message that identifies its cause.
type phrase string

const (
	saysOverload        phrase = "The service is overloaded"
	saysLogBacklog      phrase = "too many requests are waiting to be written to the log"
	saysSizeLimit       phrase = "reached its limit"
	saysDeadLetterLimit phrase = "until dead letters are redriven"
	saysSubscriberLimit phrase = " has reached twice its limit"
	saysQuota           phrase = "the quota for"
	saysPendingCopies   phrase = "deliveries are waiting for shard"
	saysThrottledCopy   phrase = "sends outpace its copy"
	saysChangingFilters phrase = "filter policies keep changing"
	saysLowSpace        phrase = "low on disk space"
	saysSnapshot        phrase = "was restored from a snapshot"
	saysUpgrade         phrase = "once all nodes are upgraded"
	saysShutdown        phrase = "shutting down. The request was not executed"
)

// definitePhrases identify the 503s after which a simulated client's request must have had no effect.
var definitePhrases = []phrase{
	saysOverload, saysLogBacklog, saysSizeLimit, saysPendingCopies, saysThrottledCopy, saysChangingFilters, saysLowSpace, saysShutdown,
	saysDeadLetterLimit, saysSubscriberLimit, saysQuota,
	"request was not executed", "message was not published", "cannot evaluate a filter policy",
	"does not know the queue's shard", saysUpgrade, "waits for the import of a backup",
}

// matches reports whether err, which may be nil, is a 503 with the phrase.
func (p phrase) matches(err *wire.Error) bool {
	return err != nil && err.Code == wire.ServiceUnavailable && strings.Contains(err.Text, string(p))
}

// isQuotedBy reports whether the error of an admin command has the phrase.
func (p phrase) isQuotedBy(err error) bool { return strings.Contains(err.Error(), string(p)) }

// isRejection reports whether an error states that a request was not executed because of overload.
func isRejection(err *wire.Error) bool { return saysOverload.matches(err) }

// isDefinite reports whether an error is a 503 that the manual documents as having had no effect.
func isDefinite(err *wire.Error) bool {
	return slices.ContainsFunc(definitePhrases, func(p phrase) bool { return p.matches(err) })
}

// isByDesign reports whether a 503 enforces a limit or a pending upgrade, which a healthy cluster does too.
func isByDesign(err *wire.Error) bool {
	limits := []phrase{
		saysSizeLimit, saysDeadLetterLimit, saysSubscriberLimit, saysQuota, saysPendingCopies, saysThrottledCopy, saysChangingFilters,
		saysUpgrade,
	}
	return slices.ContainsFunc(limits, func(p phrase) bool { return p.matches(err) })
}

// limitOf returns the limit that an error names, or "".
func limitOf(err *wire.Error) model.Limit {
	switch {
	case saysSizeLimit.matches(err):
		return model.SizeLimit
	case saysPendingCopies.matches(err):
		return model.PendingCopies
	case saysThrottledCopy.matches(err):
		return model.ThrottledCopy
	case saysChangingFilters.matches(err):
		return model.ChangingFilters
	}
	return ""
}
