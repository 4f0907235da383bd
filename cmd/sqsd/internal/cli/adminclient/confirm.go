package adminclient

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin"
)

// confirmTimeout limits the comparison of two addresses.
const confirmTimeout = 5 * time.Second

// DownError is the cause of an error of [Client.Confirm] if one of the addresses does not respond.
type DownError struct {
	Server Server
	error
}

// confirmed returns a server if the other addresses belong to it. It ignores those that are zero.
func (c *Client) confirmed(ctx context.Context, server Server, others ...Server) (Server, error) {
	for _, other := range others {
		if other == (Server{}) {
			continue
		}
		if err := c.Confirm(ctx, server, other); err != nil {
			return Server{}, fmt.Errorf("%w: specify one server with --data-dir, or with its own --endpoint and --admin", err)
		}
	}
	return server, nil
}

// Confirm returns nil if two addresses are equal, belong to one node, or report the same cluster ID, as a node and its load balancer do.
func (c *Client) Confirm(ctx context.Context, a, b Server) error {
	if a.DataDir == b.DataDir && c.secured(a.URL) == c.secured(b.URL) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	if c.isEndpointOf(ctx, a, b) || c.isEndpointOf(ctx, b, a) {
		return nil
	}

	var ids []string
	for _, server := range []Server{a, b} {
		id, err := c.clusterID(ctx, server)
		if err != nil {
			return fmt.Errorf("cannot confirm that %s and %s are one server (%w)", a, b, err)
		}
		ids = append(ids, id)
	}

	if ids[0] != ids[1] {
		return fmt.Errorf("%s and %s are different servers", a, b)
	}
	return nil
}

// isEndpointOf reports whether a node has an address as its own or public SQS endpoint. A new cluster has no ID until it has a quorum.
func (c *Client) isEndpointOf(ctx context.Context, node, address Server) bool {
	if node.DataDir == "" || address.DataDir != "" {
		return false
	}

	own, err := (&Client{Target: c.Target}).UseNode(ctx, node)
	at := c.secured(address.URL)
	return err == nil && (at == own.URL || strings.HasSuffix(at, "://"+own.Address))
}

func (c *Client) clusterID(ctx context.Context, server Server) (string, error) {
	client, base := anonymousClient, c.secured(server.URL)
	if server.DataDir != "" {
		client, base = socketClient(server.DataDir), socketURL
	}

	resp, err := probe(ctx, client, base+"/health/live")
	switch {
	case err != nil:
		return "", DownError{server, errors.Unwrap(err)} // without the URL, which may have a password
	case resp.Header.Get(admin.ClusterHeader) == "":
		return "", fmt.Errorf("%s reports no cluster ID", server)
	}
	return resp.Header.Get(admin.ClusterHeader), nil
}

// anonymousClient asks an address which server it is. It accepts any certificate: the requests have no secrets, the responses only
// guard against mistakes, and an operator at a node's socket need not have the CA of the load balancer.
var anonymousClient = &http.Client{Transport: &http.Transport{
	Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
}}

// probe returns the status and the headers of the response to a GET request.
func probe(ctx context.Context, client *http.Client, address string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}

	resp, err := client.Do(req)
	if err == nil {
		resp.Body.Close()
	}
	return resp, err
}

// secured returns an address as a URL without a final slash. With --ca, its scheme is https.
func (t *Target) secured(address string) string {
	address = strings.TrimSuffix(WithScheme(address), "/")
	if t.CA != "" {
		return strings.Replace(address, "http://", "https://", 1)
	}
	return address
}
