package adminclient

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/config"
	"sqsd/cmd/sqsd/internal/config/value"
)

// The first row that is set selects the server of a command, as docs/reference/cli.md says:
//
//	   queue and topic commands     admin commands
//	1  --endpoint, --data-dir       --data-dir, --admin
//	2  AWS_ENDPOINT_URL...          SQSD_ADMIN
//	3  SQSD_DATA_DIR, the data directory in SQSD_CONFIG
//	4  the node that runs in one of the usual places
//	5  the default SQS endpoint     the default admin endpoint
//
// The other addresses that a command has been given must belong to that server: see [Client.Confirm].

// Server is a node's data directory, which has its admin socket, or else the URL of an endpoint.
type Server struct{ DataDir, URL string }

func (s Server) String() string {
	if s.DataDir != "" {
		return "the node in " + text.Escape(s.DataDir)
	}
	return ServerAt(WithScheme(s.URL))
}

// ServerAt returns a URL without its path and password.
func ServerAt(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		address = u.Scheme + "://" + u.Host
	}
	return text.Escape(address)
}

// QueueServer returns the server of a queue or topic command. configured is the endpoint in the SDK's settings, if any.
func (c *Client) QueueServer(ctx context.Context, configured string) (Server, error) {
	dataDir := Server{DataDir: c.DataDir}
	admin := Server{URL: c.URL}
	switch {
	case c.Endpoint != "":
		return c.confirmed(ctx, Server{URL: c.Endpoint}, dataDir, admin)
	case c.DataDir != "":
		return c.confirmed(ctx, dataDir, admin)
	case configured != "":
		return c.confirmed(ctx, Server{URL: configured}, admin)
	}

	admin, err := c.namedAdmin()
	if err != nil {
		return Server{}, err
	}

	server, err := c.namedNode(ctx)
	if err == nil && server == (Server{}) {
		server, err = c.usualQueueServer(ctx)
	}
	if err != nil {
		return Server{}, err
	}
	return c.confirmed(ctx, server, admin)
}

// usualQueueServer returns the local server that nothing names. If there are two, such as a node and a test server, the user must choose.
func (c *Client) usualQueueServer(ctx context.Context) (Server, error) {
	atPort := Server{URL: c.Usual.Address}
	node, err := c.usualNode(ctx)
	switch {
	case err != nil || node == Server{}:
		return atPort, err
	case isListening(ctx, c.Usual.Address):
		return c.confirmed(ctx, node, atPort)
	}
	return node, nil
}

// adminServer returns the server of an admin command.
func (c *Client) adminServer(ctx context.Context) (Server, error) {
	if c.DataDir != "" {
		return c.confirmed(ctx, Server{DataDir: c.DataDir}, Server{URL: c.URL})
	}
	if admin, err := c.namedAdmin(); err != nil || admin.URL != "" {
		return admin, err
	}
	if node, err := c.namedNode(ctx); err != nil || node != (Server{}) {
		return node, err
	}

	// An SQS endpoint names a server too, although only a test server has its admin API there.
	endpoint := Server{URL: c.sqsEndpoint()}
	if err := c.checkSpelling("endpoint", sqsVariable, endpoint.URL); err != nil && c.Endpoint == "" {
		return Server{}, err
	}
	if control := c.testControl(ctx, endpoint.URL); control != "" {
		return Server{URL: control}, nil
	}

	node, err := c.usualNode(ctx)
	switch {
	case err != nil:
		return Server{}, err
	case node.DataDir != "":
		return c.confirmed(ctx, node, endpoint)
	}

	// The default admin port belongs to whichever local server started first.
	server, err := c.confirmed(ctx, Server{URL: c.defaultURL}, endpoint)
	if err != nil {
		return Server{}, fmt.Errorf("cannot determine the admin endpoint of the server at %s (%w): specify its data directory with "+
			"--data-dir, or its --admin-listen address with --admin or %s", endpoint, errors.Unwrap(err), config.AdminVariable)
	}
	return server, nil
}

func (c *Client) namedAdmin() (Server, error) {
	if c.URL != "" {
		return Server{URL: c.URL}, nil
	}
	address, err := c.flagVariable("admin", config.AdminVariable)
	return Server{URL: value.Unquote(address)}, err
}

// flagVariable reads the variable that stands for a flag.
func (c *Client) flagVariable(flag, name string) (string, error) {
	if err := c.checkSpelling(flag, name, os.Getenv(name)); err != nil {
		return "", err
	}
	return variable(name)
}

// checkSpelling rejects a variable that looks like the one for a flag, unless it has the value in effect: it may name another server.
func (c *Client) checkSpelling(flag, correct, inEffect string) error {
	for _, name := range config.VariablesLike(flag) {
		if !c.IsHealthCheck && os.Getenv(name) != inEffect {
			return fmt.Errorf("unknown environment variable %s: rename it to %s, or unset it", name, correct)
		}
	}
	return nil
}

// variable reads an environment variable that names a server. An empty one is an error, because a script may have meant any server.
func variable(name string) (string, error) {
	text, isSet := os.LookupEnv(name)
	if isSet && value.Unquote(text) == "" {
		return "", fmt.Errorf("%s is empty: set it to the server that you mean, or unset it", name)
	}
	return text, nil
}

// CheckEndpointVariables rejects an empty or misspelt variable where it would select the server. The SDK ignores it, and uses the next
// setting.
func (c *Client) CheckEndpointVariables(forTopics bool) error {
	if err := c.checkSpelling("endpoint", sqsVariable, c.sqsEndpoint()); err != nil {
		return err
	}

	names := []string{sqsVariable, endpointVariable}
	if forTopics {
		names = []string{sqsVariable, snsVariable, endpointVariable}
	}

	for _, name := range names {
		if endpoint, err := variable(name); endpoint != "" || err != nil {
			return err
		}
	}
	return nil
}
