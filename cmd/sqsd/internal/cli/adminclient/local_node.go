package adminclient

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"sqsd/cmd/sqsd/internal/config"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/testserver"
	"sqsd/node/topology/cluster"
)

// The environment variables that name the local node, as they do for the server. The container image sets the first two.
const (
	dataVariable   = "SQSD_DATA_DIR"
	ListenVariable = "SQSD_LISTEN"
	configVariable = "SQSD_CONFIG"
)

// Places lists where a server is expected if the user names none.
type Places struct {
	DataDirs []string
	Config   string // file whose data directory is another place
	Address  string // of the SQS endpoint
}

// usualPlaces are those of the systemd unit, and the server's defaults.
var usualPlaces = Places{[]string{"/var/lib/sqsd", "sqsd-data"}, "/etc/sqsd/sqsd.conf", defaultAddress}

// socketURL is the base URL of requests to the admin socket, which accepts only local host names.
const socketURL = "http://localhost"

// namedNode returns the node that the environment names, whether or not it runs, or the zero value.
func (c *Client) namedNode(ctx context.Context) (Server, error) {
	dir, err := c.namedDataDir()
	if err != nil || dir == "" {
		return Server{}, err
	}

	// The image names a data directory even for a test server, which leaves it empty.
	if entries, _ := os.ReadDir(dir); len(entries) == 0 && c.IsTestServer(ctx, c.LocalAddress()) {
		return Server{URL: c.LocalAddress()}, nil
	}
	return Server{DataDir: dir}, nil
}

func (c *Client) namedDataDir() (string, error) {
	dir, err := c.flagVariable("data-dir", dataVariable)
	if err != nil {
		return "", err
	}
	if dir != "" {
		return value.Path(dir)
	}

	file, err := c.flagVariable("config", configVariable)
	if err != nil || file == "" {
		return "", err
	}
	if dir, err = config.DataDirIn(file); err != nil {
		return "", fmt.Errorf("cannot read the data directory from %s: %w", configVariable, err)
	}
	return dir, nil
}

// usualNode returns the node in the usual places whose admin socket this user can open, or the zero value.
func (c *Client) usualNode(ctx context.Context) (found Server, _ error) {
	configured, _ := config.DataDirIn(c.Usual.Config) // most machines lack the file, and most users may not read it
	for _, dir := range append([]string{configured}, c.Usual.DataDirs...) {
		switch node := (Server{DataDir: dir}); {
		case dir == "" || !hasSocket(ctx, dir):
		case found.DataDir == "":
			found = node
		default:
			if err := c.Confirm(ctx, found, node); err != nil {
				return Server{}, err
			}
		}
	}
	return found, nil
}

// FindNode returns the data directory of the command's node, or "" if the command does not use an admin socket.
func (c *Client) FindNode(ctx context.Context) string {
	_ = c.connect(ctx) // the first admin request reports the error
	return c.DataDir
}

// LocalAddress returns the address of the SQS endpoint of a server that was started in this environment.
func (c *Client) LocalAddress() string {
	host, port, err := net.SplitHostPort(value.Unquote(os.Getenv(ListenVariable)))
	if err != nil {
		return c.Usual.Address
	}

	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// UseNode directs all admin requests to the socket of a node, and returns the node's SQS endpoint.
func (c *Client) UseNode(ctx context.Context, node Server) (endpoint admin.Endpoint, err error) {
	if err := c.use(node); err != nil {
		return endpoint, err
	}
	err = c.GetJSON(ctx, "/endpoint", &endpoint)
	return endpoint, err
}

// SocketAPI returns the HTTP client and the base URL for SQS and SNS requests to the node of [Client.UseNode].
func (c *Client) SocketAPI() (aws.HTTPClient, string) { return c.http, socketURL + admin.APIPath }

// testControl returns the URL of the admin API of a local server in test mode, or "" if an SQS endpoint belongs to any other server.
func (c *Client) testControl(ctx context.Context, endpoint string) string {
	u, err := url.Parse(c.secured(endpoint))
	if err != nil || !cluster.IsLoopback(u.Hostname()) {
		return ""
	}

	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // systemd keeps the port open while a node is down
	defer cancel()
	control := u.Scheme + "://" + u.Host + testserver.ControlPath
	if resp, err := probe(ctx, anonymousClient, control+"health/live"); err != nil || resp.StatusCode != http.StatusOK {
		return ""
	}
	return control
}

// IsTestServer reports whether an SQS endpoint belongs to a local server in test mode.
func (c *Client) IsTestServer(ctx context.Context, endpoint string) bool {
	return c.testControl(ctx, endpoint) != ""
}

// UseTestServer reports whether the SQS endpoint is a local server in test mode. If so, admin requests go to it.
func (c *Client) UseTestServer(ctx context.Context) bool {
	control := c.testControl(ctx, c.Endpoint)
	if control != "" {
		c.URL = control
		c.DataDir = ""
		c.http = c.SQSClient
	}
	return control != ""
}

func hasSocket(ctx context.Context, dir string) bool {
	conn, err := admin.DialSocket(ctx, dir)
	return err == nil && conn.Close() == nil
}

func isListening(ctx context.Context, address string) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	return err == nil && conn.Close() == nil
}
