package wire

import "strings"

// Reason is the cause of a ServiceUnavailable error. Its numeric value is never stored or sent.
type Reason uint8

// outcome is what a reason implies for the request.
type outcome string

const (
	uncertain outcome = "uncertain" // it may have been executed
	rejected  outcome = "rejected"  // it had no effect
	shed      outcome = "shed"      // it had no effect, and the cause is overload
)

type reasonInfo struct {
	outcome outcome
	text    string // a format whose only verbs are %d, %s and %v
}

// Err returns a ServiceUnavailable error with the reason's text, which the arguments complete. The reason must not be UnknownReason.
func (r Reason) Err(args ...any) *Error {
	return Errorf(ServiceUnavailable, reasons[r].text, args...)
}

// HadNoEffect reports whether the attempt was certainly not executed. An earlier attempt may have been.
func (r Reason) HadNoEffect() bool { return reasons[r].outcome == rejected || r.IsOverload() }

// IsOverload reports whether the request was rejected to shed load.
func (r Reason) IsOverload() bool { return reasons[r].outcome == shed }

// Reason returns the cause of a ServiceUnavailable error, and UnknownReason for nil and other errors. It is derived from the code and the
// text, so an error has the same reason before and after it crosses the network.
func (e *Error) Reason() Reason {
	if e == nil || e.Code != ServiceUnavailable {
		return UnknownReason
	}

	for r := UnknownReason + 1; int(r) < len(reasons); r++ {
		if matchesFormat(e.Text, reasons[r].text) {
			return r
		}
	}
	return UnknownReason
}

// matchesFormat reports whether some arguments turn the format into the whole text.
func matchesFormat(text, format string) bool {
	literal, format, hasVerb := strings.Cut(format, "%")
	if !hasVerb {
		return text == literal
	}

	text, found := strings.CutPrefix(text, literal)
	for found {
		literal, format, hasVerb = strings.Cut(format[1:], "%")
		if !hasVerb {
			return strings.HasSuffix(text, literal)
		}
		_, text, found = strings.Cut(text, literal)
	}
	return false
}
