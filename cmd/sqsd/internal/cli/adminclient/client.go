package adminclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/go-json-experiment/json"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/config"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/testserver"
	"sqsd/node/cluster"
)

// Client calls the admin API of one node. It connects at its first request, after the flags have been parsed.
type Client struct {
	*Target
	Usual   Places
	URL     string
	DataDir string // selects a node by its admin socket; if empty, URL or a local node is used

	// Only queue and topic commands set these.
	URLFromFlag bool // URL comes from --admin
	Route       Route
	SQSClient   aws.HTTPClient // reaches the SQS endpoint, and trusts its CA

	defaultURL string
	http       aws.HTTPClient // nil until the first request
	foreign    error          // why the admin API must not be used
	match      Match
}

// New returns a client that looks for a local node in the usual places, and otherwise uses the admin endpoint at defaultAdmin.
func New(target *Target, defaultAdmin string) Client {
	return Client{Target: target, Usual: usualPlaces, defaultURL: "http://" + defaultAdmin}
}

// AddFlags declares the flags that select a node's admin endpoint.
func (c *Client) AddFlags(flags *pflag.FlagSet) {
	flags.StringVar(&c.DataDir, "data-dir", "", "connect to the node with this data `directory`; requires the node's OS user or root "+
		"(default: a local node whose data directory is accessible)")
	flags.StringVar(&c.URL, "admin", value.Unquote(os.Getenv(config.AdminVariable)),
		"`URL` of a node's admin endpoint (default: $"+config.AdminVariable+", or "+c.defaultURL+")")
	c.AddCAFlag(flags)
}

// connect creates the HTTP client. It prefers the admin socket of a local node, because only the socket serves every route.
func (c *Client) connect(ctx context.Context) (aws.HTTPClient, error) {
	dirs, err := c.dataDirs()
	if err != nil {
		return nil, err
	}

	elsewhere := c.checkEndpoint()
	needsName := elsewhere != nil && c.Route != Route{} // the default admin endpoint is not an option
	switch {
	case c.DataDir != "":
	case c.URL != "" || (c.CA != "" && !needsName):
		c.URL = cmp.Or(c.URL, c.defaultURL)
		return c.Reach(&c.URL)
	case elsewhere != nil && os.Getenv(dataVariable) == "": // a configuration file does not override an endpoint
		return c.reachTestServer(ctx, elsewhere)
	default: // the node that is checked or shows a plan must be the one that is changed, even if it stops in between
		c.DataDir = c.FindNode(ctx)
		if c.DataDir != "" {
			dirs = []string{c.DataDir}
		} else if needsName {
			return c.reachTestServer(ctx, elsewhere)
		}
	}

	c.URL = c.defaultURL
	if c.DataDir != "" {
		c.URL = socketURL
	}

	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DisableKeepAlives = true // a socket in a directory costs nothing to open
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if conn, _, err := dialNode(ctx, dirs); err == nil || c.DataDir != "" {
			return conn, err
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return &http.Client{Transport: transport}, nil
}

// checkEndpoint prevents falling back to the default admin endpoint when the SQS endpoint is not the default: the default admin endpoint
// may belong to another server.
func (c *Client) checkEndpoint() error {
	endpoint := c.sqsEndpoint()
	if u, err := url.Parse(WithScheme(endpoint)); err == nil && cluster.IsLoopback(u.Hostname()) && u.Port() == DefaultPort {
		return nil
	}
	return fmt.Errorf("cannot determine the admin endpoint of the server at %s: specify its data directory with --data-dir, "+
		"or its --admin-listen address with --admin or %s", endpoint, config.AdminVariable)
}

// reachTestServer connects to a local server in test mode. For any other server it returns the given error.
func (c *Client) reachTestServer(ctx context.Context, otherwise error) (aws.HTTPClient, error) {
	u, err := url.Parse(WithScheme(c.sqsEndpoint()))
	if err != nil || !cluster.IsLoopback(u.Hostname()) {
		return nil, otherwise
	}

	client := c.SQSClient
	if client == nil && u.Scheme == "http" { // a TLS handshake without the user's CA would make the node log a warning
		client = &http.Client{}
	}
	if client == nil || !c.selectTestServer(ctx, client, u) {
		return nil, otherwise
	}
	return client, nil
}

// UseTestServer reports whether the SQS endpoint is a local server in test mode. If so, admin requests go to it.
func (c *Client) UseTestServer(ctx context.Context) bool {
	if client, _ := c.reachTestServer(ctx, nil); client != nil {
		c.http = client
		c.DataDir = ""
		c.foreign = nil
	}
	return strings.HasSuffix(c.URL, testserver.ControlPath)
}

// selectTestServer reports whether an SQS endpoint belongs to a server in test mode, which also serves the admin API there. If so, later
// requests go to it.
func (c *Client) selectTestServer(ctx context.Context, client aws.HTTPClient, endpoint *url.URL) bool {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()

	control := endpoint.Scheme + "://" + endpoint.Host + testserver.ControlPath
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, control+"report", nil)
	if err != nil || c.URL == control {
		return false
	}

	resp, err := client.Do(req)
	if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
		return false
	}

	c.URL = control
	return true
}

// GetJSON sends a GET request to the admin API and decodes the response.
func (c *Client) GetJSON(ctx context.Context, path string, result any) error {
	resp, err := c.Request(ctx, http.MethodGet, path, nil)
	return ReadJSON(resp, err, result)
}

// ReadJSON decodes and closes the response to a request, or returns its error.
func ReadJSON(resp *http.Response, err error, result any) error {
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.UnmarshalRead(resp.Body, result)
}

// Change sends a POST request to the admin API. If the outcome is unknown, the error says so and ends with the advice in shown.
func (c *Client) Change(ctx context.Context, path string, body io.Reader, shown string) (*http.Response, error) {
	resp, err := c.Request(ctx, http.MethodPost, path, body)
	if _, open := errors.AsType[UnknownOutcome](err); open {
		err = fmt.Errorf("%s; the change may still take effect: %s", strings.TrimSuffix(err.Error(), "."), shown)
	}
	return resp, err
}

// Request sends a request to the admin API. Any status but 200 is an error. The caller must close the response body.
func (c *Client) Request(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	if c.http == nil {
		client, err := c.connect(ctx)
		if err != nil {
			return nil, err
		}
		c.http = client
		if c.Route.CheckAdmin {
			c.match, c.foreign = c.Compare(ctx, c.Endpoint)
		}
	}

	if c.foreign != nil {
		return nil, c.foreign
	}

	var sent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.URL, "/")+path, body)
	if err != nil {
		return nil, err
	}

	resp, err := c.http.Do(req)
	interrupted := errors.Is(ctx.Err(), context.Canceled)
	mayChange := method != http.MethodGet && sent.Load()
	switch {
	case err != nil && interrupted && mayChange:
		return nil, UnknownOutcome{cmdkit.ErrInterrupted}
	case err != nil && interrupted:
		return nil, cmdkit.ErrInterrupted
	case err != nil && mayChange:
		return nil, UnknownOutcome{fmt.Errorf("no response from the node: %w", err)}
	case IsUnknownCA(err):
		return nil, ErrUnknownCA
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("the admin socket requires the node's OS user or root: run the command as that user or with sudo: %w", err)
	case err != nil && c.DataDir != "":
		return nil, fmt.Errorf("no node is running on %s, or it is still starting or could not create its admin socket: %w", c.DataDir, err)
	case err != nil:
		return nil, fmt.Errorf("cannot reach the admin endpoint at %s: specify the node's --admin-listen address with --admin, "+
			"or its data directory with --data-dir: %w", c.URL, err)
	}

	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}

	switch err = c.failure(resp); {
	case !errors.Is(err, errSQSEndpoint) || !c.selectTestServer(ctx, c.http, req.URL):
		return nil, err
	case body == nil:
		return c.Request(ctx, method, path, nil)
	}
	return nil, ErrTestMode // the commands that test mode supports start with a GET
}
