package lambda

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/wire"
)

// Results has an entry for each message of a batch: nil if the message was handled, or else the reason.
type Results []error

// FailAll returns the results of a batch that has failed as a whole. With a nil error, it has succeeded.
func FailAll(batch []wire.Message, err error) Results { return slices.Repeat(Results{err}, len(batch)) }

// ErrTooLarge is the error of a response above [MaxPayloadBytes].
var ErrTooLarge = fmt.Errorf("the response exceeds %d MiB", MaxPayloadBytes>>20)

// ReadResponse reads a response of up to [MaxPayloadBytes].
func ReadResponse(r io.Reader) ([]byte, error) {
	response, err := io.ReadAll(io.LimitReader(r, MaxPayloadBytes+1))
	if len(response) > MaxPayloadBytes {
		return nil, ErrTooLarge
	}
	return response, err
}

const failuresKey = "batchItemFailures"

var (
	anySpelling = regexp.MustCompile(`(?i)batch_?items?_?failure`)
	errListed   = errors.New("the function listed it in " + failuresKey)
)

// ErrInvalidResponse is the reason of every message if a partial batch response is invalid.
var ErrInvalidResponse = errors.New("invalid batch response")

// IsBatchResponse reports whether a response appears to be meant as a partial batch response, valid or not.
func IsBatchResponse(response []byte) bool { return anySpelling.Match(response) }

// BatchResults interprets the response of a function whose trigger has ReportBatchItemFailures. An invalid one fails the whole batch.
func BatchResults(batch []wire.Message, response []byte) Results {
	ids, err := failedIDs(response)
	if err != nil {
		return FailAll(batch, fmt.Errorf("%w: %w", ErrInvalidResponse, err))
	}

	results := make(Results, len(batch))
	for _, id := range ids {
		known := false
		for i := range batch { // SQS may deliver a message twice in one batch
			if batch[i].MessageID == id {
				results[i] = errListed
				known = true
			}
		}
		if !known {
			return FailAll(batch, fmt.Errorf("%w: itemIdentifier %.100q is not a messageId of the batch", ErrInvalidResponse, id))
		}
	}

	return results
}

func failedIDs(response []byte) (ids []string, _ error) {
	var members map[string]jsontext.Value
	if len(bytes.TrimSpace(response)) > 0 && json.Unmarshal(response, &members, jsontext.AllowInvalidUTF8(true)) != nil {
		return nil, fmt.Errorf("expected a JSON object, got %.100s", response)
	}

	for key, list := range members {
		if !anySpelling.MatchString(key) || (key != failuresKey && list.Kind() != '[') {
			continue
		}

		var failures []struct {
			ID string `json:"itemIdentifier"`
		}
		if json.Unmarshal(list, &failures) != nil || (key != failuresKey && len(failures) > 0) {
			return nil, fmt.Errorf(`expected "%s": [{"itemIdentifier": ID}], got %.100q: %.100s`, failuresKey, key, list)
		}
		for _, f := range failures {
			ids = append(ids, f.ID)
		}
	}
	return ids, nil
}
