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
	"sqsd/cmd/sqsd/internal/admin"
)

// Route says how a command reaches its server. A server has two addresses, and the user usually names only one: the other comes from a
// weaker setting or a default, and must not lead to another server.
type Route struct {
	Socket        bool // SQS and SNS requests use the node's admin socket, if it serves them
	EndpointFirst bool // messages are inspected at the SQS endpoint, and through the admin API only if that fails
	CheckEndpoint bool // the SQS endpoint is compared with the admin API before it is used
	CheckAdmin    bool // the admin API is compared with the SQS endpoint before it is used
	BothNamed     bool // flags name both addresses, so neither replaces the other if they belong to different servers
}

// compareTimeout limits the comparison of two addresses.
const compareTimeout = 5 * time.Second

// OtherServer is the error of a command that would use the addresses of two servers.
type OtherServer struct{ error }

// Match says how certain it is that the SQS endpoint and the admin API belong to one server.
type Match int

// The results of [Client.Compare].
const (
	Unknown   Match = iota // one address does not respond, or not as sqsd
	Plausible              // both are sqsd, but one is too old to have a cluster ID
	Certain
)

// Match returns the result of the comparison that [Route.CheckAdmin] asks for, once the client has connected.
func (c *Client) Match() Match { return c.match }

// Compare compares an SQS endpoint with the admin API. The error is an [OtherServer].
func (c *Client) Compare(ctx context.Context, endpoint string) (Match, error) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()

	endpoint = strings.TrimSuffix(endpoint, "/")
	var own, other identity
	ask := func(path string) {
		own.learn(c.Request(ctx, http.MethodGet, path, nil))
		if req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+path, nil); err == nil && own.isSQSD {
			other.learn(c.SQSClient.Do(req))
		}
	}

	ask("/health/live")
	haveIDs := own.cluster != "" && other.cluster != ""
	if !haveIDs {
		ask("/metrics")
	}

	isTestServer := c.DataDir == "" && strings.HasPrefix(c.URL+"/", endpoint+"/")
	switch {
	case haveIDs && own.cluster == other.cluster:
		return Certain, nil
	case haveIDs: // two clusters
	case isTestServer, own.started != "" && own.started == other.started:
		return Certain, nil
	case !other.isSQSD:
		return Unknown, nil
	case own.started == "", other.started == "", c.mayHavePeer(ctx, other):
		return Plausible, nil
	}
	return Unknown, OtherServer{fmt.Errorf("%s and %s are different servers: specify the SQS endpoint with --endpoint, "+
		"and a node of the same server with --data-dir or --admin", ServerAt(endpoint), c.Name())}
}

// identity is what the public routes reveal about a server. Releases up to 0.5.0 have no cluster ID, but their metrics identify a process.
type identity struct {
	isSQSD                    bool
	cluster, started, version string
}

var (
	sqsdResponse  = regexp.MustCompile(`\A(live|ready)\n\z|\nsqsd_`)
	startMetric   = regexp.MustCompile(`(?m)^process_start_time_seconds (\S+)$`)
	versionMetric = regexp.MustCompile(`(?m)^sqsd_build_info\{version="(.+)"\}`)
)

// learn reads and closes the response to a health check or a request for metrics.
func (id *identity) learn(resp *http.Response, err error) {
	if err != nil {
		return
	}
	defer resp.Body.Close()

	body, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	id.cluster = resp.Header.Get(admin.ClusterHeader)
	if !sqsdResponse.Match(body) {
		return
	}

	id.isSQSD = true
	if found := startMetric.FindSubmatch(body); found != nil {
		id.started = string(found[1])
	}
	if found := versionMetric.FindSubmatch(body); found != nil {
		id.version = string(found[1])
	}
}

// mayHavePeer reports whether a process can be another node of the admin API's cluster.
func (c *Client) mayHavePeer(ctx context.Context, process identity) bool {
	var status struct {
		Nodes []struct {
			Report struct {
				Version string `json:"version"`
			} `json:"report"`
		} `json:"nodes"`
	}

	if c.GetJSON(ctx, "/status", &status) != nil {
		return true
	}
	for _, n := range status.Nodes {
		if version := n.Report.Version; version == process.version || version == "" || process.version == "" {
			return len(status.Nodes) > 1
		}
	}
	return len(status.Nodes) == 0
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
	return c.Route.BothNamed || (c.foreign == nil && (c.URLFromFlag || c.DataDir != "" || c.URL != c.defaultURL))
}
