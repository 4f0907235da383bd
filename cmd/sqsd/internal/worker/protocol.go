package worker

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/wire"
)

// Protocol is the contract with a target: [Lambda] or [Beanstalk].
type Protocol interface {
	// request encodes the first message, and as many further ones as fit.
	request(queueARN string, messages []wire.Message) *request
	read(body io.Reader) ([]byte, error)
	result([]wire.Message, *response) result
}

type request struct {
	messages []wire.Message
	header   http.Header
	body     []byte
	path     string // replaces that of the target, unless it is empty
}

type response struct {
	status int
	header http.Header
	body   []byte
	sent   Headers // of the request
	config *Config
}

// A response may repeat a message, as validation errors and exceptions do. So no reason of a failure quotes one, and only
// [response.excerpt] reaches the log, at the level debug.
const seeDebug = "--log-level debug shows the response"

func (r *response) asError() error {
	if r.status < http.StatusMultipleChoices { // a redirect, as to a login page, has not handled the message
		return fmt.Errorf("HTTP status %d (with --url, --success-status can accept it)", r.status)
	}
	return fmt.Errorf("HTTP status %d (%s)", r.status, seeDebug)
}

// excerpt describes a response without the worker's secrets.
func (r *response) excerpt() string {
	status := fmt.Sprintf("HTTP status %d", r.status)
	if to, err := url.Parse(r.sent.redact(r.header.Get("Location"))); err == nil && to.Host+to.Path != "" {
		// These parts and the target's own path may be secrets.
		to.User = nil
		to.RawQuery = ""
		to.Fragment = ""
		if own := strings.TrimRight(r.config.Target.Path, "/"); own != "" {
			to.Path = strings.ReplaceAll(to.Path, own, "/...")
		}
		status += " (redirect to " + r.sent.quote(to.String()) + ")"
	}
	return strings.TrimSuffix(status+": "+r.sent.quote(string(r.body)), ": ")
}

// failAll returns the result of a status that is not a success.
func (r *response) failAll(batch []wire.Message) result {
	failed := result{outcome: faulted, errs: lambda.FailAll(batch, r.asError()), retryAfter: retryAfter(r.header, time.Now())}
	switch s := r.status; {
	case r.config.Rejections.Has(s):
		failed.outcome = rejected
	case s == http.StatusTooManyRequests, s == http.StatusServiceUnavailable && failed.retryAfter > 0:
		failed.outcome = throttled
	case s == http.StatusUnauthorized, s == http.StatusBadGateway, s == http.StatusServiceUnavailable, s == http.StatusGatewayTimeout:
		failed.outcome = unavailable
	}
	return failed
}

const maxRetryAfter = time.Hour

// retryAfter reads a number of seconds or a date (RFC 9110, 10.2.3). A date is relative to the target's clock, if the response shows it.
// Some rate limiters write decimals, which it rounds up.
func retryAfter(header http.Header, now time.Time) time.Duration {
	value := header.Get("Retry-After")
	if value == "" {
		return 0
	}

	if seconds, _ := strconv.ParseFloat(value, 64); seconds > 0 {
		return time.Duration(math.Ceil(min(seconds, maxRetryAfter.Seconds()))) * time.Second
	}

	at, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if sent, err := http.ParseTime(header.Get("Date")); err == nil {
		now = sent
	}
	return min(max(at.Sub(now), 0), maxRetryAfter)
}

// Lambda is the Invoke API of AWS Lambda, as an SQS trigger calls it.
type Lambda struct{ ReportBatchItemFailures, AllowEmptyResponse bool }

func (Lambda) request(queueARN string, messages []wire.Message) *request {
	event, n := lambda.Event(queueARN, messages)
	header := http.Header{"Content-Type": {"application/json"}, "X-Amz-Invocation-Type": {"RequestResponse"}}
	return &request{messages: messages[:n], header: header, body: event}
}

func (Lambda) read(body io.Reader) ([]byte, error) { return lambda.ReadResponse(body) }

var errEmptyResponse = errors.New("the response is empty, so the function may not have finished: if this target reports success that " +
	"way, pass --allow-empty-response")

var errUnexpectedFailures = errors.New("the response lists failures, so the whole batch failed: pass --report-batch-item-failures " +
	"(without ReportBatchItemFailures, AWS would delete the batch)")

var (
	errFunction     = fmt.Errorf("function error (%s)", seeDebug)
	errNotJSON      = fmt.Errorf("the response is not JSON (%s)", seeDebug)
	errInvalidBatch = fmt.Errorf(`%w: expected "batchItemFailures": [{"itemIdentifier": ID}], with messageIds of the batch (%s)`,
		lambda.ErrInvalidResponse, seeDebug)
)

func (l Lambda) result(batch []wire.Message, r *response) result {
	var err error
	isEmpty := len(bytes.TrimSpace(r.body)) == 0
	errs := make(lambda.Results, len(batch))
	switch {
	case isFunctionError(r): // with any status: the emulator reports a function that exits as 502
		err = errFunction
	case r.status != http.StatusOK:
		return r.failAll(batch)
	case isEmpty && !l.AllowEmptyResponse: // the emulator can respond like this if it is stopped during a call
		err = errEmptyResponse
	case !isEmpty && !json.Valid(r.body): // the emulator reports a timeout as 200 with plain text
		err = errNotJSON
	case l.ReportBatchItemFailures:
		errs = lambda.BatchResults(batch, r.body)
		if errors.Is(errs[0], lambda.ErrInvalidResponse) {
			err = errInvalidBatch
		}
	case lambda.IsBatchResponse(r.body) && cmp.Or(lambda.BatchResults(batch, r.body)...) != nil:
		err = errUnexpectedFailures
	}

	if err != nil {
		return result{outcome: faulted, errs: lambda.FailAll(batch, err), functionRan: true}
	}
	if !slices.Contains(errs, nil) {
		return result{outcome: listed, errs: errs, functionRan: true}
	}
	return result{outcome: succeeded, errs: errs, functionRan: true}
}

// isFunctionError reports whether the function has thrown an exception. It reads the body too, because emulators omit the header.
func isFunctionError(r *response) bool {
	var body struct{ ErrorType, ErrorMessage any }
	_ = json.Unmarshal(r.body, &body) // any other JSON is a result

	isSet := func(value any) bool { return value != nil && value != "" }
	return isSet(body.ErrorType) || isSet(body.ErrorMessage) || r.header.Values("X-Amz-Function-Error") != nil
}
