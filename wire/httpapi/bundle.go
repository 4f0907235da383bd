package httpapi

import (
	"crypto/sha256"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/wire"
)

// BundleAction is the extension that carries several calls in one request. A request costs several times as much as a call that reads or
// changes a definition, and the calls of a bundle share their syncs.
//
// Each call is validated, authorized and observed as if it had come alone, with the signature and the headers of the bundle. The calls run
// in any order, and succeed or fail separately.
const BundleAction = "Bundle"

const (
	// MaxBundledCalls is the largest number of calls in a bundle.
	MaxBundledCalls = 100
	// maxBundleBytes limits the results that a bundle returns.
	maxBundleBytes = 1 << 20
	// bundleMemory holds the results, and the response with their escapes.
	bundleMemory = 3 * maxBundleBytes
	// bundleTime is how long a bundle keeps beginning calls. During an outage each call waits for its own timeout, so the last ones would
	// otherwise run long after the client has given up, and could undo its later changes.
	bundleTime = 2 * time.Second
	// A bundle gets up to helpersPerBundle further goroutines, while all bundles together have fewer than maxHelpers.
	helpersPerBundle, maxHelpers = 32, 128
)

// bundledActions are idempotent and do not wait, so a client may repeat any of them alone.
var bundledActions = []string{
	"CreateQueue", "GetQueueAttributes", "GetQueueUrl", "ListQueueTags", "SetQueueAttributes", "TagQueue",
	"CreateTopic", "GetTopicAttributes", "ListTagsForResource", "SetTopicAttributes", "TagResource",
	"GetSubscriptionAttributes", "ListSubscriptionsByTopic", "SetSubscriptionAttributes", "Subscribe",
}

// CanBundle reports whether a bundle may have a call of an SQS or SNS action.
func CanBundle(action string) bool { return slices.Contains(bundledActions, action) }

// IsBundle reports whether a request is a [BundleRequest].
func IsBundle(r *http.Request) bool {
	return Field(r.Header, jsonTargetHeader) == ExtensionPrefix+BundleAction
}

// BundleRequest is the body of [BundleAction].
type BundleRequest struct {
	wire.Caller
	Calls []BundledCall
}

// BundledCall is a call as it would be sent alone.
type BundledCall struct {
	// Target is the header X-Amz-Target of the JSON protocol. It is empty for the Query protocol.
	Target string `json:",omitzero"`
	Body   string
}

// BundleResponse has a result for each call, in the same order.
type BundleResponse struct{ Results []BundledResult }

// BundledResult is the response that a call would have got alone. It is zero if the bundle has no space or time for it.
type BundledResult struct {
	Status int
	// QueryError is the header [QueryErrorHeader].
	QueryError string `json:",omitzero"`
	Body       string
}

// Action implements [wire.Request].
func (*BundleRequest) Action() string { return BundleAction }

// Resource implements [wire.Request].
func (*BundleRequest) Resource() wire.Resource { return wire.Resource{} }

func decodeBundle(body []byte) (call, *wire.Error) {
	req := &BundleRequest{}
	c := call{name: BundleAction, req: req}
	if wire.CheckJSON(body) != nil || json.Unmarshal(body, req) != nil || len(req.Calls) > MaxBundledCalls {
		return c, wire.Errorf(wire.Serialization, "The request body must be a JSON object with up to %d Calls.", MaxBundledCalls)
	}
	return c, nil
}

// serveBundle executes the calls of a bundle.
func (h *Handler) serveBundle(r *http.Request, flow Flow, bundle *call, requestID string) *BundleResponse {
	calls := bundle.req.(*BundleRequest).Calls
	results := make([]BundledResult, len(calls))
	if !flow.Reserve(bundleMemory) {
		return &BundleResponse{results}
	}

	var bytes atomic.Int64
	h.inParallel(len(calls), func(i int) {
		if bytes.Load() > maxBundleBytes || time.Since(bundle.began) > bundleTime {
			return
		}
		result := h.serveBundled(r, bundle, calls[i], requestID)
		if bytes.Add(int64(len(result.Body))) <= maxBundleBytes {
			results[i] = result
		}
	})
	return &BundleResponse{results}
}

// inParallel calls f with each number below n. It waits for no other bundle, and passes a panic of f on to its caller.
func (h *Handler) inParallel(n int, f func(i int)) {
	var next atomic.Int64
	var panicked atomic.Pointer[any]
	work := func() {
		defer func() {
			if p := recover(); p != nil {
				panicked.Store(&p)
			}
		}()
		for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
			f(i - 1)
		}
	}

	var running sync.WaitGroup
	for range min(n-1, helpersPerBundle) {
		select {
		case h.helpers <- struct{}{}:
			running.Go(func() {
				work()
				<-h.helpers
			})
		default:
		}
	}

	work()
	running.Wait()
	if p := panicked.Load(); p != nil {
		panic(*p)
	}
}

// serveBundled executes one call of a bundle.
func (h *Handler) serveBundled(r *http.Request, bundle *call, bundled BundledCall, requestID string) BundledResult {
	protocol, c, apiErr := h.decodeBundled(r, bundled)
	c.caller.Identity = bundle.caller.Identity
	c.session = bundle.session
	if h.config.Policies {
		c.caller.Access = h.config.Access(r) // a backend writes its verdict there
	}

	var resp wire.Response
	if apiErr == nil {
		*c.req.By() = c.caller
		readAttempt(c.req, r, new([sha256.Size]byte)) // only sends use the hash
		c.began = time.Now()
		resp, apiErr = h.execute(r, &c, requestID)
	}
	if h.config.Observe != nil {
		h.config.Observe(r, c.observed(requestID, apiErr))
	}

	if apiErr == nil {
		buf := getBuffer(0)
		defer putBuffer(buf)
		body, err := protocol.appendResponse(buf.AvailableBuffer(), c.name, resp, requestID)
		if err == nil {
			return BundledResult{Status: http.StatusOK, Body: string(body)}
		}
		apiErr = errEncoding()
	}

	header := http.Header{}
	body, status := protocol.appendError(nil, apiErr, requestID, header)
	return BundledResult{status, Field(header, QueryErrorHeader), string(body)}
}

func (h *Handler) decodeBundled(r *http.Request, bundled BundledCall) (protocol codec, c call, err *wire.Error) {
	if bundled.Target != "" {
		protocol = jsonCodec{}
		c, err = decodeAction(r.Method, bundled.Target, []byte(bundled.Body))
	} else {
		protocol = &queryCodec{handler: h, request: r}
		c, err = protocol.decode(r, []byte(bundled.Body))
	}

	if err == nil && !CanBundle(c.name) {
		err = wire.Errorf(wire.UnknownOperation, "A bundle cannot have the action %s: send it in a request of its own.", c.name)
	}
	return protocol, c, err
}
