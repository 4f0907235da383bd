package adminclient

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/api"
)

// UnknownOutcome is the error of a request that reached the node and may or may not have taken effect.
type UnknownOutcome struct{ Err error }

func (u UnknownOutcome) Error() string { return u.Err.Error() }

// Rejection is the error of a request that a retry would not help.
type Rejection struct {
	Err    error
	Status int // of the HTTP response
}

func (r Rejection) Error() string { return r.Err.Error() }

// Unwrap returns the reason.
func (r Rejection) Unwrap() error { return r.Err }

// ErrTestMode is the error of a request that a server in test mode does not support.
var ErrTestMode = errors.New("the server runs in test mode (--test), which has only queues and topics: this command needs a regular server")

// ErrUnsupported is the error of a request that the server does not know.
var ErrUnsupported = errors.New("the server does not support this command: it is not the admin endpoint of sqsd, or runs an older release")

var errSQSEndpoint = errors.New("is the SQS endpoint, not the admin endpoint")

// ErrUnknownCA replaces an error for which [IsUnknownCA] is true.
var ErrUnknownCA = errors.New("the server's certificate is signed by an unknown CA: specify the CA certificate with --ca")

// IsUnknownCA reports whether a request failed because the server's CA is not trusted.
func IsUnknownCA(err error) bool {
	var unknown x509.UnknownAuthorityError
	return errors.As(err, &unknown)
}

// IsAPIResponse reports whether a response comes from the SQS or SNS API.
func IsAPIResponse(resp *http.Response) bool { return resp.Header.Get("X-Amzn-Requestid") != "" }

// unknownRoute is the response of net/http to a path without a handler.
const unknownRoute = "404 page not found"

// failure closes a response whose status is not 200, and returns its error.
func (c *Client) failure(resp *http.Response) error {
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if wait, ok := admin.ParseJoinWait(string(body)); ok {
		return wait
	}

	reason := cmp.Or(strings.TrimSpace(string(body)), resp.Status)
	switch {
	case IsAPIResponse(resp) || strings.HasPrefix(reason, api.WebPagesDenied):
		return Rejection{fmt.Errorf("%s %w: set --admin to the node's --admin-listen address (by default %s), or use --data-dir",
			c.URL, errSQSEndpoint, c.defaultURL), resp.StatusCode}
	case strings.HasPrefix(reason, "Client sent an HTTP request to an HTTPS server"): // from net/http
		return Rejection{fmt.Errorf("the endpoint requires TLS: use --admin %s, with --ca if the system does not trust its CA",
			strings.Replace(ServerAt(c.URL), "http://", "https://", 1)), resp.StatusCode}
	case strings.HasPrefix(reason, admin.NotInTestMode), c.isAtTestServer() && reason == unknownRoute:
		return ErrTestMode
	case reason == unknownRoute:
		return Rejection{ErrUnsupported, resp.StatusCode}
	case resp.StatusCode >= http.StatusInternalServerError:
		return UnknownOutcome{errors.New(reason)}
	}
	return Rejection{errors.New(reason), resp.StatusCode}
}
