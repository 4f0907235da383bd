package wire

import "context"

// Backend executes requests that the front end has decoded and validated.
//
// Do returns either a response or an error, never both. If ctx is done before the outcome is known, Do returns [ServiceUnavailable] and
// the request may still take effect. Do must be safe for concurrent use.
type Backend interface {
	Do(ctx context.Context, req Request) (Response, *Error)
}
