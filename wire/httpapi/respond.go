package httpapi

import (
	"net/http"
	"strconv"

	"sqsd/wire"
)

// retryAfter is the delay, in milliseconds, that SDKs are asked to observe after ServiceUnavailable. By default they exhaust their three
// attempts in about 0.2 s, whereas a failover may take 0.5 s.
var retryAfter = []string{"1000"}

// responder writes one response. Its methods return an error unless they have written all that they were given.
type responder struct {
	w         http.ResponseWriter
	flow      Flow
	protocol  codec
	requestID string
}

func (r responder) writeResult(name string, resp wire.Response) error {
	held := messageBytes(resp)
	if held >= minStreamed {
		s, err := newStream(r.protocol, name, resp.(*wire.ReceiveMessageResponse).Messages, r.requestID)
		if err != nil {
			return r.failEncoding(err)
		}
		r.writeHeader(http.StatusOK, s.length, s.memory)
		return s.writeTo(r.w, r.flow)
	}
	buf := getBuffer(3 * held) // with markup and escapes; a buffer that outgrew its pool would not be reused for the next response
	body, err := r.protocol.appendResponse(buf.AvailableBuffer(), name, resp, r.requestID)
	if err != nil {
		return r.failEncoding(err)
	}
	defer putBuffer(buf, body)
	r.writeHeader(http.StatusOK, len(body), len(body)+held)
	return r.writeBody(body)
}

func (r responder) failEncoding(err error) error {
	_ = r.writeError(wire.Errorf(wire.InternalFailure, "The response could not be encoded."))
	return err
}

func (r responder) writeError(e *wire.Error) error {
	buf := getBuffer(0)
	body, status := r.protocol.appendError(buf.AvailableBuffer(), e, r.requestID, r.w.Header())
	defer putBuffer(buf, body)
	if e.Code == wire.ServiceUnavailable && !e.RetryImmediately {
		r.w.Header()["X-Amz-Retry-After"] = retryAfter
	}
	r.writeHeader(status, len(body), len(body))
	return r.writeBody(body)
}

func (r responder) writeHeader(status, length, memory int) {
	r.flow.Respond(memory)
	r.w.Header()["Content-Length"] = []string{strconv.Itoa(length)}
	r.w.WriteHeader(status)
}

func (r responder) writeBody(body []byte) error {
	for ; len(body) > pieceBytes; body = body[pieceBytes:] {
		if _, err := r.w.Write(body[:pieceBytes]); err != nil {
			return err
		}
		r.flow.Progress(pieceBytes)
	}
	_, err := r.w.Write(body)
	return err
}

// flush writes what the server has buffered. The server would do so after the handler returns, but without reporting a failure.
func flush(w http.ResponseWriter) error {
	if f, ok := w.(interface{ FlushError() error }); ok {
		return f.FlushError()
	}
	return nil
}
