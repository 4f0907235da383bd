package worker

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/wire"
)

// Protocol is the contract with a target: [Lambda] or [Beanstalk].
type Protocol interface {
	// request encodes the first message, and as many further ones as fit.
	request(queueARN string, messages []wire.Message) *request
	result([]wire.Message, *response) result
}

type request struct {
	messages []wire.Message
	header   http.Header
	body     []byte
}

type response struct {
	status int
	header http.Header
	body   []byte
	sent   Headers // of the request
}

func (r *response) asError() error {
	status := fmt.Sprintf("HTTP status %d", r.status)
	if r.status < http.StatusMultipleChoices { // a redirect, as to a login page, has not handled the message
		status += " (with --url, --success-status can accept it)"
	}
	return errors.New(strings.TrimSuffix(status+": "+r.sent.quote(string(r.body)), ": "))
}

// failAll returns the result of a status that is not a success.
func (r *response) failAll(batch []wire.Message) result {
	failed := result{outcome: crashed, errs: lambda.FailAll(batch, r.asError())}
	switch r.status {
	// 400 is not among these: servers also respond with it to a wrong scheme or Host header, whatever the message.
	case http.StatusConflict, http.StatusPreconditionFailed, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
		http.StatusRequestHeaderFieldsTooLarge:
		failed.outcome = judged
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusTooManyRequests,
		http.StatusBadGateway, http.StatusServiceUnavailable:
		seconds, _ := strconv.ParseUint(r.header.Get("Retry-After"), 10, 16)
		failed.outcome, failed.retryAfter = unavailable, time.Duration(seconds)*time.Second
	case http.StatusGatewayTimeout:
		failed.outcome = abandoned
	}
	return failed
}

// Lambda is the Invoke API of AWS Lambda, as an SQS trigger calls it.
type Lambda struct{ ReportBatchItemFailures, AllowEmptyResponse bool }

func (Lambda) request(queueARN string, messages []wire.Message) *request {
	event, n := lambda.Event(queueARN, messages)
	return &request{messages[:n], http.Header{"Content-Type": {"application/json"}, "X-Amz-Invocation-Type": {"RequestResponse"}}, event}
}

var errEmptyResponse = errors.New("the response is empty, so the function may not have finished: if this target reports success that " +
	"way, pass --allow-empty-response")

var errUnexpectedFailures = errors.New("the response lists failures, so the whole batch failed: pass --report-batch-item-failures " +
	"(without ReportBatchItemFailures, AWS would delete the batch)")

func (l Lambda) result(batch []wire.Message, r *response) result {
	err, isEmpty, errs := functionError(r), len(bytes.TrimSpace(r.body)) == 0, make(lambda.Results, len(batch))
	switch {
	case err != nil: // with any status: the emulator reports a function that exits as 502
	case r.status != http.StatusOK:
		return r.failAll(batch)
	case isEmpty && !l.AllowEmptyResponse: // the emulator can respond like this if it is stopped during a call
		err = errEmptyResponse
	case !isEmpty && !json.Valid(r.body): // the emulator reports a timeout as 200 with plain text
		err = fmt.Errorf("the response is not JSON: %s", r.sent.quote(string(r.body)))
	case l.ReportBatchItemFailures:
		if errs = lambda.BatchResults(batch, r.body); errors.Is(errs[0], lambda.ErrInvalidResponse) {
			// The error quotes and truncates the body, so the secrets must be removed first.
			err = cmp.Or(lambda.BatchResults(batch, []byte(r.sent.redact(string(r.body))))[0], lambda.ErrInvalidResponse)
		}
	case lambda.IsBatchResponse(r.body) && cmp.Or(lambda.BatchResults(batch, r.body)...) != nil:
		err = errUnexpectedFailures
	}
	if err != nil {
		return result{outcome: raised, errs: lambda.FailAll(batch, err), functionRan: true}
	}
	return result{outcome: judged, errs: errs, functionRan: true}
}

// functionError returns the function's exception, if any. It reads the body too, because emulators omit the header.
func functionError(r *response) error {
	var body struct{ ErrorType, ErrorMessage any }
	_ = json.Unmarshal(r.body, &body) // any other JSON is a result
	var parts []string
	for _, part := range []any{body.ErrorType, body.ErrorMessage} {
		if part != nil && part != "" {
			parts = append(parts, fmt.Sprint(part))
		}
	}
	if parts == nil && r.header.Values("X-Amz-Function-Error") == nil {
		return nil
	}
	return fmt.Errorf("function error: %s", r.sent.quote(cmp.Or(strings.Join(parts, ": "), string(r.body))))
}

// Beanstalk posts one message at a time, as the daemon of an Elastic Beanstalk worker environment does.
type Beanstalk struct {
	ContentType string
	Success     Statuses
	Logger      *slog.Logger
}

func (b Beanstalk) request(queueARN string, messages []wire.Message) *request {
	m := &messages[0]
	firstReceived, _ := strconv.ParseInt(attribute(m, "ApproximateFirstReceiveTimestamp"), 10, 64)
	header := http.Header{
		"User-Agent":                   {"aws-sqsd/1.1"},
		"Content-Type":                 {b.ContentType},
		"X-Aws-Sqsd-Msgid":             {m.MessageID},
		"X-Aws-Sqsd-Queue":             {queueARN[strings.LastIndexByte(queueARN, ':')+1:]},
		"X-Aws-Sqsd-First-Received-At": {time.UnixMilli(firstReceived).UTC().Format(time.RFC3339)},
		"X-Aws-Sqsd-Receive-Count":     {attribute(m, "ApproximateReceiveCount")},
	}
	for _, a := range m.MessageAttributes {
		switch name := "X-Aws-Sqsd-Attr-" + a.Name; {
		case a.IsBinary():
		case httpguts.ValidHeaderFieldName(name) && httpguts.ValidHeaderFieldValue(a.StringValue):
			header[name] = []string{a.StringValue} // Set would change the case of the name
		default:
			b.Logger.Warn("omitting an attribute that is not a valid HTTP header", "id", m.MessageID, "attribute", a.Name)
		}
	}
	return &request{messages[:1], header, []byte(m.Body)}
}

func (b Beanstalk) result(batch []wire.Message, r *response) result {
	if !b.Success.Has(r.status) {
		return r.failAll(batch)
	}
	return result{outcome: judged, errs: lambda.Results{nil}}
}
