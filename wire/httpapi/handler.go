package httpapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"sqsd/wire"
	"sqsd/wire/sigv4"
)

// Config configures a [Handler]. The zero value is usable.
type Config struct {
	// Account is the twelve-digit ID of the account that owns every queue. It defaults to [wire.DefaultAccount].
	Account string
	// Region is the region of every queue. ARNs in other regions do not resolve. If it is empty, any region is accepted.
	Region string
	// PublicURL is the base of queue URLs, for example "https://queues.example.org". If it is empty, the base is the scheme and host of each
	// request. Behind a proxy, middleware must then set the request's URL.Scheme and Host to the values that the client used.
	PublicURL string
	// Verifier authenticates callers, whose access keys become their identities. If it is nil, authentication is off.
	Verifier *sigv4.Verifier
	// Principal returns the ARN of the user who holds a verified access key. If it is nil, every caller is the account's root user.
	Principal func(ctx context.Context, accessKey string) (arn string, err *wire.Error)
	// UserName returns the name of that user without waiting. It must be set if Principal is.
	UserName func(accessKey string) string
	// Policies is set if the backend evaluates access policies. Requests then carry a [wire.Access], and unsigned requests also reach the
	// backend.
	Policies bool
	// Access returns what policies know about the client of a request. It defaults to [NewAccess], which suits only direct clients.
	Access func(*http.Request) *wire.Access
	// AutoCreateQueues creates a missing queue, with default attributes, when a request names it.
	AutoCreateQueues bool
	// CheckAutoCreate, if not nil, returns the reason why a queue must not be created with default attributes, or nil.
	CheckAutoCreate func(queue string) error
	// maxBodyBytes limits a request body; 0 means [wire.DefaultMaxBodyBytes]. Tests lower it.
	maxBodyBytes int64
	// requestID generates request IDs and must be safe for concurrent use. It defaults to randomUUID; tests replace it.
	requestID func() string
	// Observe, if not nil, is called for each request and bundled call before the response is written. It must be safe for concurrent use.
	Observe func(*http.Request, *Observed)
	// Clients, if not nil, authorizes and serves the extension [ClientsAction].
	Clients func(context.Context, *ClientsRequest) (wire.Response, *wire.Error)
	// Exchange, if not nil, serves [ExchangeRequest].
	Exchange func(context.Context, *ExchangeRequest) (*Exchanged, *wire.Error)
	// Flow, if not nil, returns the flow control of a request.
	Flow func(*http.Request) Flow
}

// Handler serves the SQS and SNS APIs over HTTP. It leaves timeouts and header limits to the HTTP server, and does not recover panics in
// the backend.
type Handler struct {
	backend wire.Backend
	config  Config
	// unauthenticated is a semaphore that serializes the decoding of unsigned requests, so that they use at most one core.
	unauthenticated chan struct{}
	// helpers is a semaphore of the goroutines that execute the calls of bundles.
	helpers chan struct{}
}

// NewHandler validates the configuration and returns a Handler.
func NewHandler(backend wire.Backend, config Config) (*Handler, error) {
	config.Account = cmp.Or(config.Account, wire.DefaultAccount)
	if !wire.IsAccount(config.Account) {
		return nil, fmt.Errorf("account %q: must be %d digits", config.Account, len(wire.DefaultAccount))
	}

	if config.PublicURL != "" {
		public, err := url.Parse(config.PublicURL)
		isHTTP := err == nil && (public.Scheme == "http" || public.Scheme == "https")
		if !isHTTP || public.Host == "" || public.RawQuery != "" || public.Fragment != "" || public.User != nil {
			return nil, fmt.Errorf("public URL %q: must have the form http://host:port", config.PublicURL)
		}
		config.PublicURL = strings.TrimRight(config.PublicURL, "/")
	}

	if config.maxBodyBytes < 0 {
		return nil, fmt.Errorf("body limit %d: must not be negative", config.maxBodyBytes)
	}
	config.maxBodyBytes = cmp.Or(config.maxBodyBytes, wire.DefaultMaxBodyBytes)
	if config.Access == nil {
		config.Access = NewAccess
	}
	if config.requestID == nil {
		config.requestID = randomUUID
	}

	return &Handler{backend: backend, config: config, unauthenticated: make(chan struct{}, 1), helpers: make(chan struct{}, maxHelpers)}, nil
}

// codec decodes requests and encodes responses for one protocol.
type codec interface {
	// contentType returns the value of the Content-Type response header.
	contentType() []string
	// decode extracts the action and its parameters from r and its body.
	decode(r *http.Request, body []byte) (call, *wire.Error)
	// guessService replaces decode for a request that is rejected earlier, so that the error has the form that the client expects. start is
	// the part of the body that was read.
	guessService(r *http.Request, start []byte)
	// appendResponse appends the body of a successful response to the named action.
	appendResponse(b []byte, name string, resp wire.Response, requestID string) ([]byte, error)
	// appendText appends text as appendResponse escapes it within a string value.
	appendText(b []byte, text string) []byte
	// appendError appends the body of an error response. It may set response headers.
	appendError(b []byte, e *wire.Error, requestID string, header http.Header) (body []byte, status int)
}

// call is a decoded API request. After an error, only the fields that were read before it are set.
type call struct {
	name   string // action name
	action wire.Action
	req    wire.Request
	caller wire.Caller
	// session is that of a verified signature, or the one that an exchange has started.
	session *wire.Session
	// authFailed is true if the request was rejected during authentication.
	authFailed bool
	began      time.Time // time at which decoding finished; zero if it failed
}

// ServeHTTP implements [http.Handler].
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id := h.config.requestID()
	protocol := h.codecOf(r)
	header := w.Header()
	header["X-Amzn-Requestid"] = []string{id}

	flow := Flow(unlimited{})
	written := false
	if h.config.Flow != nil {
		flow = h.config.Flow(r)
	}
	defer func() { flow.End(written) }()

	c, resp, apiErr := h.do(w, r, flow, protocol, id)
	if h.config.Observe != nil {
		h.config.Observe(r, c.observed(id, apiErr))
	}
	if apiErr != nil && c.req == nil {
		protocol, apiErr = forOtherService(r, protocol, apiErr)
	}

	header["Content-Type"] = protocol.contentType()
	out := responder{w, flow, protocol, id}
	var err error
	if apiErr != nil {
		err = out.writeError(apiErr)
	} else {
		err = out.writeResult(c.name, resp)
	}

	if err == nil && h.config.Flow != nil {
		err = flush(w)
	}
	written = err == nil
}

// Reject responds with an error in the protocol of a request that no handler will serve.
func Reject(w http.ResponseWriter, r *http.Request, e *wire.Error) {
	id := randomUUID()
	protocol := new(Handler).codecOf(r)
	start, _ := io.ReadAll(io.LimitReader(r.Body, startBytes))
	protocol.guessService(r, start)

	protocol, e = forOtherService(r, protocol, e)
	w.Header()["X-Amzn-Requestid"] = []string{id}
	w.Header()["Content-Type"] = protocol.contentType()
	_ = responder{w, unlimited{}, protocol, id}.writeError(e)
}

// codecOf detects a request's protocol (sqs-semantics 1.1). It is JSON if the target or content type indicates so, and Query otherwise. A
// Query client that accepts JSON gets JSON responses. An "AmazonSQS." target overrides a form content type, because curl sends that type
// by default.
func (h *Handler) codecOf(r *http.Request) codec {
	contentType, _, _ := strings.Cut(Field(r.Header, "Content-Type"), ";")
	contentType = strings.TrimSpace(contentType)
	target := Field(r.Header, jsonTargetHeader)
	hasOtherTarget := target != "" && !strings.EqualFold(contentType, formContentType)
	if strings.HasPrefix(target, jsonTargetPrefix) || strings.EqualFold(contentType, jsonContentType) || hasOtherTarget {
		return jsonCodec{}
	}

	query := &queryCodec{handler: h, request: r}
	if strings.Contains(strings.ToLower(Field(r.Header, "Accept")), queryJSONContentType) {
		return &queryJSONCodec{query}
	}
	return query
}

// do reads a request and executes it.
func (h *Handler) do(
	w http.ResponseWriter, r *http.Request, flow Flow, protocol codec, requestID string,
) (c call, resp wire.Response, err *wire.Error) {
	if c, err = h.read(w, r, flow, protocol); err != nil {
		return c, nil, err
	}

	c.began = time.Now()
	switch req := c.req.(type) {
	case *wire.GetCallerIdentityRequest:
		resp, err = h.identify(r.Context(), req.By(), c.session)
		return c, resp, err
	case *ExchangeRequest:
		resp, err = h.exchange(r.Context(), &c, req)
		return c, resp, err
	case *ClientsRequest:
		resp, err = h.listClients(r.Context(), req)
		return c, resp, err
	case *BundleRequest:
		return c, h.serveBundle(r, flow, &c, requestID), nil
	}

	resp, err = h.execute(r, &c, requestID)
	return c, resp, err
}

// execute validates a decoded call, executes it on the backend and completes the response.
func (h *Handler) execute(r *http.Request, c *call, requestID string) (wire.Response, *wire.Error) {
	if err := h.admit(r, c.req); err != nil {
		return nil, err
	}

	h.nameCaller(r, c)
	resp, err := h.backend.Do(backendContext(r, c.req), c.req)
	if err != nil && err.Code == wire.QueueDoesNotExist && h.autoCreates(r, c.req) {
		resp, err = h.createAndRetry(r, c.req, requestID)
	}
	if err != nil {
		return nil, completeError(c.req, err)
	}

	return h.view(r).complete(c.req, resp), nil
}

// read authenticates and decodes a request. It rejects an unknown access key before reading the body.
func (h *Handler) read(w http.ResponseWriter, r *http.Request, flow Flow, protocol codec) (c call, err *wire.Error) {
	verifier := h.config.Verifier
	var claim *sigv4.Claim
	var unlessExchange *wire.Error // rejects an unsigned request that no policy can allow
	if verifier != nil {
		claim, c.caller.Identity, err = verifier.ReadClaim(r)
		switch isUnsigned := err != nil && err.Code == wire.AccessDenied; {
		case isUnsigned && h.config.Policies && !IsExtension(r):
		case isUnsigned && h.mayBeExchange(r):
			unlessExchange = err
		case err != nil:
			protocol.guessService(r, nil)
			c.authFailed = true
			return c, err
		}
	}

	body, err := h.readBody(w, r, flow, c.caller.Identity)
	if err != nil {
		protocol.guessService(r, body.Bytes())
		return call{}, err
	}
	defer putBuffer(body)

	if unlessExchange != nil && !namesExchange(body.Bytes()) {
		protocol.guessService(r, body.Bytes())
		return call{authFailed: true}, unlessExchange
	}

	var payload [sha256.Size]byte
	if claim != nil || firstHeader(r.Header, invocationIDHeaders) != "" { // nothing else uses the hash
		payload = sha256.Sum256(body.Bytes())
	}
	if claim != nil {
		if err := verifier.Verify(r, claim, &payload); err != nil {
			protocol.guessService(r, body.Bytes())
			c.authFailed = true
			return c, err
		}
	} else if verifier != nil {
		h.unauthenticated <- struct{}{}
		defer func() { <-h.unauthenticated }()
	}

	if h.config.Policies {
		c.caller.Access = h.config.Access(r)
	}
	caller := c.caller
	c, err = protocol.decode(r, body.Bytes())
	c.caller = caller
	if unlessExchange != nil && c.name != wire.AssumeRoleWithWebIdentity {
		return call{authFailed: true}, unlessExchange
	}

	if err == nil && claim != nil {
		c.session = claim.Session
		if err := verifier.CheckService(claim, c.req); err != nil {
			return call{caller: caller, authFailed: true}, err
		}
	}

	if err == nil {
		*c.req.By() = caller
		readAttempt(c.req, r, &payload)
	}
	return c, err
}

func (h *Handler) view(r *http.Request) *view { return &view{h.config.Account, h, r} }

// isSecure reports whether the client connected over TLS, either to this server or to a proxy in front of it.
func isSecure(r *http.Request) bool { return r.TLS != nil || r.URL.Scheme == "https" }

// NewAccess returns the client address and transport security of a request. It leaves the principal empty.
func NewAccess(r *http.Request) *wire.Access {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	address := from.Addr()
	if err != nil { // proxy middleware stores the client address without a port
		address, _ = netip.ParseAddr(r.RemoteAddr)
	}
	return &wire.Access{Address: address.Unmap().WithZone(""), Secure: isSecure(r)}
}
