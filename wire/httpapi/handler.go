package httpapi

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"sqsd/wire"
	"sqsd/wire/sigv4"
)

// Config has the settings of a [Handler]. The zero value is usable.
type Config struct {
	// Account is the account id of every queue: twelve digits, [wire.DefaultAccount] if empty.
	Account string
	// Region is the region of every queue. ARNs of other regions name no queue here; if it is empty, any region will do.
	Region string
	// PublicURL is where clients reach the server, for example "https://queues.example.org"; queue URLs begin with it.
	// If it is empty they begin with the scheme and host of the request that asks. Whoever knows of a proxy that a request
	// was addressed to by another name puts that into the request's URL.Scheme and Host.
	PublicURL string
	// Verifier authenticates callers, whose access keys become their identities. If it is nil, authentication is off.
	Verifier *sigv4.Verifier
	// Principal returns the ARN of the user who holds a verified access key. If it is nil, every caller is the account's root user.
	Principal func(ctx context.Context, accessKey string) (arn string, err *wire.Error)
	// Policies is set if the backend evaluates access policies. Requests then carry an [wire.Access], and unsigned requests also reach the
	// backend.
	Policies bool
	// AutoCreateQueues creates a missing queue, with default attributes, when a request names it.
	AutoCreateQueues bool
	// maxBodyBytes limits a request body; 0 means [wire.DefaultMaxBodyBytes]. Tests lower it.
	maxBodyBytes int64
	// requestID generates response IDs concurrently. The default is random UUIDs; tests replace it.
	requestID func() string
	// Observe is called for each call before it is answered, from many goroutines. It may be nil.
	Observe func(*http.Request, *Observed)
}

// Handler serves the SQS and SNS APIs over HTTP. Limits on time and on headers are the HTTP server's. A panic of the backend
// goes through it.
type Handler struct {
	backend wire.Backend
	config  Config
	// unauthenticated admits one unauthenticated request to decoding at a time, so that such requests use at most one core.
	unauthenticated chan struct{}
}

// NewHandler validates the configuration and returns a Handler.
func NewHandler(backend wire.Backend, config Config) (*Handler, error) {
	if config.Account == "" {
		config.Account = wire.DefaultAccount
	}
	if !wire.IsAccount(config.Account) {
		return nil, fmt.Errorf("account %q: must be %d digits", config.Account, len(wire.DefaultAccount))
	}
	if config.PublicURL != "" {
		public, err := url.Parse(config.PublicURL)
		if err != nil || public.Scheme != "http" && public.Scheme != "https" || public.Host == "" ||
			public.RawQuery != "" || public.Fragment != "" || public.User != nil {
			return nil, fmt.Errorf("public URL %q: must have the form http://host:port", config.PublicURL)
		}
		config.PublicURL = strings.TrimRight(config.PublicURL, "/")
	}
	if config.maxBodyBytes < 0 {
		return nil, fmt.Errorf("body limit %d: must not be negative", config.maxBodyBytes)
	}
	if config.maxBodyBytes == 0 {
		config.maxBodyBytes = wire.DefaultMaxBodyBytes
	}
	if config.requestID == nil {
		config.requestID = randomUUID
	}
	return &Handler{backend: backend, config: config, unauthenticated: make(chan struct{}, 1)}, nil
}

// codec is a protocol: how calls and answers are written.
type codec interface {
	// contentType is the value of that header of every answer.
	contentType() []string
	// decode finds the operation and its parameters in a request with a body.
	decode(r *http.Request, body []byte) (call, *wire.Error)
	// appendAnswer appends the body of a successful answer to the operation with a name.
	appendAnswer(b []byte, name string, resp wire.Response, requestID string) ([]byte, error)
	// appendError appends the body that refuses a call. It may add to the header of the answer.
	appendError(b []byte, e *wire.Error, requestID string, header http.Header) (body []byte, status int)
}

// call is a client's call of an operation, as far as it could be read.
type call struct {
	name   string // of the operation
	action wire.Action
	req    wire.Request
	caller wire.Caller
	// unproven says that the caller has not proved who it is.
	unproven bool
	began    time.Time // when the request had been read; zero if it could not be
}

// retryAfter is how many milliseconds SDKs are to wait before they repeat a call that was answered ServiceUnavailable. By themselves they
// give up after three attempts within some 0.2 s, and a new leader may take half a second.
var retryAfter = []string{"1000"}

// ServeHTTP answers one call.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id, protocol, header := h.config.requestID(), h.codecOf(r), w.Header()
	header["X-Amzn-Requestid"] = []string{id}
	c, resp, refused := h.do(w, r, protocol, id)
	header["Content-Type"] = protocol.contentType()
	if h.config.Observe != nil {
		h.config.Observe(r, c.observed(id, refused))
	}
	answer := takeBuffer()
	body, status := answer.AvailableBuffer(), http.StatusOK
	if refused == nil {
		var err error
		if body, err = protocol.appendAnswer(body, c.name, resp, id); err != nil {
			refused = wire.Errorf(wire.InternalFailure, "The response could not be encoded.")
		}
	}
	if refused != nil {
		body, status = protocol.appendError(body[:0], refused, id, header)
		if refused.Code == wire.ServiceUnavailable && !refused.RetryImmediately {
			header["X-Amz-Retry-After"] = retryAfter
		}
	}
	header["Content-Length"] = []string{strconv.Itoa(len(body))}
	w.WriteHeader(status)
	w.Write(body)
	giveBuffer(answer, body)
}

// codecOf tells the protocol of a request: JSON if a header says so, else Query (sqs-semantics 1.1), whose answers are
// in JSON if the caller accepts that. A form is Query, unless its target is that of the JSON protocol: curl calls all data a form.
func (h *Handler) codecOf(r *http.Request) codec {
	contentType, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	contentType, target := strings.TrimSpace(contentType), r.Header.Get(jsonTargetHeader)
	if strings.HasPrefix(target, jsonTargetPrefix) || strings.EqualFold(contentType, jsonContentType) ||
		target != "" && !strings.EqualFold(contentType, formContentType) {
		return jsonCodec{}
	}
	query := &queryCodec{handler: h}
	if strings.Contains(strings.ToLower(r.Header.Get("Accept")), queryJSONContentType) {
		return &queryJSONCodec{query}
	}
	return query
}

// do takes one call from its bytes to the backend and back.
func (h *Handler) do(w http.ResponseWriter, r *http.Request, protocol codec, requestID string) (c call, resp wire.Response, err *wire.Error) {
	if c, err = h.read(w, r, protocol); err != nil {
		return c, nil, err
	}
	c.began = time.Now()
	if c.name == wire.GetCallerIdentity {
		resp, err = h.identify(r.Context(), c.req.By())
		return c, resp, err
	}
	if err = h.admit(r, c.req); err != nil {
		return c, nil, err
	}
	resp, err = h.backend.Do(r.Context(), c.req)
	if err != nil && err.Code == wire.QueueDoesNotExist && h.autoCreates(r, c.req) {
		resp, err = h.createAndRetry(r, c.req, requestID)
	}
	if err != nil {
		return c, nil, err
	}
	return c, h.view(r).complete(c.req, resp), nil
}

// read finds out who sends a request, reads its body, and decodes it.
func (h *Handler) read(w http.ResponseWriter, r *http.Request, protocol codec) (c call, err *wire.Error) {
	verifier := h.config.Verifier
	var claim *sigv4.Claim
	if verifier != nil {
		claim, c.caller.Identity, err = verifier.ReadClaim(r)
		if err != nil && !(h.config.Policies && err.Code == wire.AccessDenied) { // which says that it is not signed
			c.unproven = true
			return c, err
		}
	}
	body, err := readBody(w, r, h.config.maxBodyBytes)
	if err != nil {
		return call{}, err
	}
	defer func() { giveBuffer(body, body.Bytes()) }()
	payload := sha256.Sum256(body.Bytes())
	if claim != nil {
		if err := verifier.Verify(r, claim, &payload); err != nil {
			c.unproven = true
			return c, err
		}
	} else if verifier != nil {
		h.unauthenticated <- struct{}{}
		defer func() { <-h.unauthenticated }()
	}
	if h.config.Policies {
		c.caller.Access = NewAccess(r)
	}
	caller := c.caller
	c, err = protocol.decode(r, body.Bytes())
	c.caller = caller
	if err == nil && claim != nil {
		if err := verifier.CheckService(claim, c.req); err != nil {
			return call{caller: caller, unproven: true}, err
		}
	}
	if err == nil {
		*c.req.By() = caller
		readAttempt(c.req, r, &payload)
	}
	return c, err
}

func (h *Handler) view(r *http.Request) *view { return &view{h.config.Account, h, r} }

// isSecure says whether a client's request was encrypted, perhaps only as far as a proxy.
func isSecure(r *http.Request) bool { return r.TLS != nil || r.URL.Scheme == "https" }

// NewAccess returns the client address and transport security of a request. It leaves the principal empty.
func NewAccess(r *http.Request) *wire.Access {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	address := from.Addr()
	if err != nil { // whoever knows of a proxy puts the client's address there, without port
		address, _ = netip.ParseAddr(r.RemoteAddr)
	}
	return &wire.Access{Address: address.Unmap().WithZone(""), Secure: isSecure(r)}
}
