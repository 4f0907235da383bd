package httpapi

import (
	"bytes"
	"cmp"
	"net/http"
	"net/url"

	"github.com/go-json-experiment/json/jsontext"

	"sqsd/wire"
)

// Flow is the flow control of a request. The handler calls Admit, Progress and Received for a large request body, and then Respond,
// Progress and End for every response.
type Flow interface {
	// Admit waits until the rest of a large body may be read. An error rejects the request.
	Admit(*http.Request, Upload) *wire.Error
	// Progress reports that more bytes of an upload or of a response were transferred.
	Progress(bytes int)
	// Received reports the actual size of an admitted body that has been read completely. An error rejects the request.
	Received(bytes int) *wire.Error
	// Reserve takes the memory to build a large response until Respond, if that is possible without waiting.
	Reserve(bytes int) bool
	// Respond reports the memory that the response occupies while it is written.
	Respond(bytes int)
	// End reports whether the connection accepted the whole response. If not, the client cannot have it.
	End(written bool)
}

// Upload describes a large request body before it is read. Nothing in it is authenticated.
type Upload struct {
	// Bytes is the size of the body, or the limit if the body is chunked.
	Bytes int
	// Resource has a name if the URL or the start of the body has a valid one.
	Resource wire.Resource
	// AccessKey is the existing access key that the request names, if any.
	AccessKey string
}

// unlimited is the absence of flow control.
type unlimited struct{}

func (unlimited) Admit(*http.Request, Upload) *wire.Error { return nil }
func (unlimited) Progress(int)                            {}
func (unlimited) Received(int) *wire.Error                { return nil }
func (unlimited) Reserve(int) bool                        { return true }
func (unlimited) Respond(int)                             {}
func (unlimited) End(bool)                                {}

// guessResource looks for a request's queue or topic in its URL and in the start of its body.
func (h *Handler) guessResource(r *http.Request, start []byte) wire.Resource {
	var queueURL string
	if jsontext.Value(start).Kind() == '{' {
		queueURL = findQueueURL(start)
	} else {
		form := partialForm(r, start)
		if _, _, name, ok := wire.ParseTopicARN(cmp.Or(form.Get("TopicArn"), form.Get("TargetArn"))); ok {
			return wire.Topic(name)
		}
		queueURL = form.Get("QueueUrl")
	}

	if name, ok := h.queueName(cmp.Or(queueURL, r.URL.Path)); ok {
		return wire.Queue(name)
	}
	return wire.Resource{}
}

// partialForm returns the parameters in a request's URL, and the complete ones in the start of its body.
func partialForm(r *http.Request, start []byte) url.Values {
	if int64(len(start)) != r.ContentLength {
		start = start[:bytes.LastIndexByte(start, '&')+1]
	}
	form, _ := url.ParseQuery(string(start) + "&" + r.URL.RawQuery) // the decoder reports malformed parameters
	return form
}

// findQueueURL returns the member QueueUrl of a truncated JSON object, or "". Text in a message cannot match, since its quotes are escaped.
func findQueueURL(start []byte) string {
	_, rest, _ := bytes.Cut(start, []byte(`"QueueUrl"`))
	rest = bytes.TrimLeft(rest, ": \t\r\n")
	if len(rest) == 0 {
		return ""
	}
	text, err := jsontext.AppendUnquote(nil, rest[:bytes.IndexByte(rest[1:], '"')+2])
	if err != nil {
		return ""
	}
	return string(text)
}
