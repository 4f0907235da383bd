package adminclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/config"
	"sqsd/cmd/sqsd/internal/config/value"
)

// The environment variables that name the local node, as they do for the server. The container image sets the first two.
const (
	dataVariable   = "SQSD_DATA_DIR"
	listenVariable = "SQSD_LISTEN"
	configVariable = "SQSD_CONFIG"
)

// Places lists where a server is expected if the user names none.
type Places struct {
	DataDirs []string
	Config   string // file whose data directory is tried after DataDirs
	Address  string // of the SQS endpoint
}

// usualPlaces are those of the systemd unit, and the server's defaults.
var usualPlaces = Places{[]string{"/var/lib/sqsd", "sqsd-data"}, "/etc/sqsd/sqsd.conf", defaultAddress}

// socketURL is the base URL of requests to the admin socket, which accepts only local host names.
const socketURL = "http://localhost"

// dataDirs returns the directories in which to look for a local node, best first.
func (c *Client) dataDirs() (dirs []string, err error) {
	own, err := value.Path(cmp.Or(c.DataDir, os.Getenv(dataVariable)))
	if err != nil {
		return nil, fmt.Errorf("the data directory %w", err)
	}

	dirs = []string{own}
	if c.DataDir == "" {
		dirs = slices.Concat(dirs, []string{config.DataDirIn(os.Getenv(configVariable))}, c.Usual.DataDirs,
			[]string{config.DataDirIn(c.Usual.Config)})
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" }), nil
}

// NamesNode reports whether a flag or the environment names a local node.
func (c *Client) NamesNode() bool {
	return cmp.Or(c.DataDir, os.Getenv(dataVariable), os.Getenv(configVariable)) != ""
}

// LocalAddress returns the address of the SQS endpoint of a server that was started in this environment.
func (c *Client) LocalAddress() string {
	host, port, err := net.SplitHostPort(value.Unquote(os.Getenv(listenVariable)))
	if err != nil {
		return c.Usual.Address
	}

	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// dialNode connects to the first admin socket that this user can open, and returns its directory. The error is that of the last attempt.
func dialNode(ctx context.Context, dirs []string) (conn net.Conn, dir string, err error) {
	err = os.ErrNotExist
	for _, dir := range dirs {
		if conn, err = admin.DialSocket(ctx, dir); err == nil {
			return conn, dir, nil
		}
	}
	return nil, "", err
}

// FindNode returns the data directory of the running local node, or "" if this user can open no admin socket.
func (c *Client) FindNode(ctx context.Context) string {
	dirs, _ := c.dataDirs() // the first admin request reports an invalid one
	conn, dir, err := dialNode(ctx, dirs)
	if err == nil {
		conn.Close()
	}
	return dir
}

// UseLocalNode directs all admin requests to the socket of the local node, if that also serves the SQS and SNS APIs, and returns the node's
// SQS endpoint. It returns nil if there is no such node. The node of --data-dir must be running.
func (c *Client) UseLocalNode(ctx context.Context) (*admin.Endpoint, error) {
	local := Client{Target: c.Target, DataDir: c.DataDir}
	if local.DataDir == "" {
		local.DataDir = c.FindNode(ctx)
		if local.DataDir == "" {
			return nil, nil
		}
	}

	var endpoint admin.Endpoint
	err := local.GetJSON(ctx, "/endpoint", &endpoint)
	if r, ok := errors.AsType[Rejection](err); ok && r.Status == http.StatusNotFound { // release 0.4.0 or earlier
		return nil, nil
	}
	// A node that was merely found must not take a command away from another server at the default address, such as a test server.
	if !c.NamesNode() && endpoint.Address != c.Usual.Address && isListening(ctx, c.Usual.Address) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	c.URL = local.URL
	c.DataDir = local.DataDir
	c.http = local.http
	c.Route = Route{}
	return &endpoint, nil
}

// SocketAPI returns the HTTP client and the base URL for SQS and SNS requests to the node that [Client.UseLocalNode] has found.
func (c *Client) SocketAPI() (aws.HTTPClient, string) { return c.http, socketURL + admin.APIPath }

func isListening(ctx context.Context, address string) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	return err == nil && conn.Close() == nil
}
