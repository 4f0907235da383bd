package adminclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/go-json-experiment/json"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/config"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/testserver"
)

// Client calls the admin API of one node. It connects at its first request, after the flags have been parsed.
type Client struct {
	*Target
	Usual Places
	// URL and DataDir are the flags --admin and --data-dir. Once the client has connected, they are those of its server.
	URL     string
	DataDir string

	// SQSClient reaches the SQS endpoint of a queue or topic command. The admin API then adds details, and must belong to that server.
	SQSClient aws.HTTPClient

	// IsHealthCheck keeps the SQS endpoint and unknown variables in the environment from affecting the choice of a server.
	IsHealthCheck bool

	defaultURL string
	http       aws.HTTPClient // nil until the first request
}

// New returns a client that looks for a local node in the usual places, and otherwise uses the admin endpoint at defaultAdmin.
func New(target *Target, defaultAdmin string) Client {
	return Client{Target: target, Usual: usualPlaces, defaultURL: "http://" + defaultAdmin}
}

// AddFlags declares the flags that select a node's admin endpoint.
func (c *Client) AddFlags(flags *pflag.FlagSet) {
	flags.Func("data-dir", "connect to the node with this data `directory`; requires the node's OS user or root "+
		"(default: $"+dataVariable+", or a running local node)", func(text string) (err error) {
		c.DataDir, err = value.Path(text)
		return err
	})
	flags.StringVar(&c.URL, "admin", "",
		"`URL` of a node's admin endpoint (default: $"+config.AdminVariable+", or "+c.defaultURL+")")
	c.AddCAFlag(flags)
}

// connect chooses the server once: the node that is checked or shows a plan must be the one that is changed, even if it stops in between.
func (c *Client) connect(ctx context.Context) error {
	isForQueues := c.SQSClient != nil
	if c.http != nil || (isForQueues && c.UseTestServer(ctx)) {
		return nil
	}

	server, err := c.adminServer(ctx)
	if err == nil && isForQueues {
		err = c.Confirm(ctx, server, Server{URL: c.Endpoint})
	}
	if err != nil {
		return err
	}
	return c.use(server)
}

// use directs all admin requests to a server.
func (c *Client) use(server Server) error {
	if server.DataDir != "" {
		c.DataDir = server.DataDir
		c.URL = socketURL
		c.http = socketClient(server.DataDir)
		return nil
	}

	c.URL = server.URL
	client, err := c.Reach(&c.URL)
	if err == nil {
		c.http = client
	}
	return err
}

func socketClient(dir string) *http.Client {
	return &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, // a socket in a directory costs nothing to open
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return admin.DialSocket(ctx, dir) },
	}}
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
	if err := c.connect(ctx); err != nil {
		return nil, err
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
		return nil, fmt.Errorf("the admin socket requires the node's OS user or root: run the command as that user or with sudo, "+
			"or specify an endpoint: %w", err)
	case err != nil && c.DataDir != "":
		return nil, fmt.Errorf("no node is running on %s, or it is still starting or could not create its admin socket "+
			"(then specify an endpoint with --admin or --endpoint): %w", c.DataDir, err)
	case err != nil:
		return nil, fmt.Errorf("cannot reach the admin endpoint at %s: specify the node's --admin-listen address with --admin, "+
			"or its data directory with --data-dir: %w", c.URL, err)
	}

	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}

	err = c.failure(resp)
	if !errors.Is(err, errSQSEndpoint) {
		return nil, err
	}

	// A test server also serves the admin API at its SQS endpoint, below a path.
	switch control := c.testControl(ctx, c.URL); {
	case control == "":
		return nil, err
	case body != nil || c.isAtTestServer():
		return nil, ErrTestMode // the commands that test mode supports start with a GET
	default:
		c.URL = control
		return c.Request(ctx, method, path, nil)
	}
}

func (c *Client) isAtTestServer() bool {
	return strings.HasSuffix(strings.TrimSuffix(c.URL, "/")+"/", testserver.ControlPath)
}
