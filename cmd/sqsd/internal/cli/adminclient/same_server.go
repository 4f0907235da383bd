package adminclient

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"sqsd/cmd/internal/text"
)

// Route says how a command reaches its server. A server has two addresses, and the user usually names only one: the other comes from a
// weaker setting or a default, and must not lead to another server.
type Route struct {
	Socket        bool // SQS and SNS requests use the node's admin socket, if it serves them
	EndpointFirst bool // messages are inspected at the SQS endpoint, and through the admin API only if that fails
	CheckEndpoint bool // the SQS endpoint is compared with the admin API before it is used
	CheckAdmin    bool // and the other way round
}

// compareTimeout limits the comparison of two addresses.
const compareTimeout = 5 * time.Second

// OtherServer is the error of a command that would use the addresses of two servers.
type OtherServer struct{ error }

// Compare returns an error if an SQS endpoint is known to belong to another server than the admin API. That is known only for a single
// node: the endpoint of a cluster may be a load balancer or another node.
func (c *Client) Compare(ctx context.Context, endpoint string) error {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	own, other := startTime(c.Request(ctx, http.MethodGet, "/metrics", nil)), ""
	endpoint = strings.TrimSuffix(endpoint, "/")
	if req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+"/metrics", nil); err == nil && own != "" {
		other = startTime(c.SQSClient.Do(req))
	}
	isTestServer := c.DataDir == "" && strings.HasPrefix(c.URL+"/", endpoint+"/")
	if other == "" || other == own || isTestServer || !c.isSingleNode(ctx) {
		return nil
	}
	return OtherServer{fmt.Errorf("%s and %s are different servers: specify the SQS endpoint with --endpoint, "+
		"and the node with --data-dir or --admin", ServerAt(endpoint), c.Name())}
}

// startMetric identifies a process. Every release has it, at the SQS endpoint as well as in the admin API.
var startMetric = regexp.MustCompile(`(?ms)^process_start_time_seconds (\S+)$.*^sqsd_`)

// startTime returns the start time in a response with the metrics of sqsd, or "" for any other outcome.
func startTime(resp *http.Response, err error) string {
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	metrics, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if found := startMetric.FindSubmatch(metrics); found != nil {
		return string(found[1])
	}
	return ""
}

func (c *Client) isSingleNode(ctx context.Context) bool {
	var status struct {
		Nodes []struct{} `json:"nodes"`
	}
	return c.GetJSON(ctx, "/status", &status) == nil && len(status.Nodes) == 1
}

// Name describes the node of the admin API, once the client has connected.
func (c *Client) Name() string {
	if c.DataDir != "" {
		return "the node in " + text.Escape(c.DataDir)
	}
	return ServerAt(c.URL)
}

// ServerAt returns a URL without its path and password.
func ServerAt(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		address = u.Scheme + "://" + u.Host
	}
	return text.Escape(address)
}

// IsChosen reports whether the client has connected to a node that was named or found, as opposed to guessing the default address.
func (c *Client) IsChosen() bool {
	return c.foreign == nil && (c.URLFromFlag || c.DataDir != "" || c.URL != c.defaultURL)
}
