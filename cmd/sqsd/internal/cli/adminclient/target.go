package adminclient

import (
	"cmp"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/dial"
)

// The default SQS endpoint of a server.
const (
	DefaultPort     = "9324"
	DefaultEndpoint = "http://" + defaultAddress
	defaultAddress  = "127.0.0.1:" + DefaultPort
)

// Target holds the connection settings that the SQS client and the admin client share.
type Target struct {
	Endpoint string // of the SQS API
	CA       string // CA certificate file; if empty, the system's CAs are used
}

// AddEndpointFlag declares --endpoint.
func (t *Target) AddEndpointFlag(flags *pflag.FlagSet) {
	flags.StringVar(&t.Endpoint, "endpoint", "", "`URL` of the SQS endpoint")
}

// AddCAFlag declares --ca.
func (t *Target) AddCAFlag(flags *pflag.FlagSet) {
	flags.StringVar(&t.CA, "ca", "", "CA certificate `file` for HTTPS, if the system does not trust the server's CA")
}

// The SDK's variables for endpoints.
const (
	sqsVariable      = "AWS_ENDPOINT_URL_SQS"
	snsVariable      = "AWS_ENDPOINT_URL_SNS"
	endpointVariable = "AWS_ENDPOINT_URL"
)

// sqsEndpoint returns the SQS endpoint that the user has named, or "".
func (c *Client) sqsEndpoint() string {
	if c.IsHealthCheck {
		return ""
	}
	return cmp.Or(c.Endpoint, os.Getenv(sqsVariable), os.Getenv(endpointVariable))
}

// WithScheme turns an address into a URL. The default scheme is http.
func WithScheme(server string) string {
	server = value.Unquote(server)
	if strings.Contains(server, "://") {
		return server
	}
	return "http://" + server
}

// Reach creates an HTTP client for a server URL. With --ca, it switches the URL to HTTPS.
func (t *Target) Reach(server *string) (*http.Client, error) {
	*server = t.secured(*server)
	u, err := url.Parse(*server)
	if err != nil {
		return nil, err
	}

	transport := http.DefaultTransport.(*http.Transport).Clone()
	UseDialer(transport)
	transport.TLSClientConfig, err = certs.ClientConfig(t.CA, u.Hostname())
	return &http.Client{Transport: transport}, err
}

// connectTimeout is that of net/http and of the SDK.
const connectTimeout = 30 * time.Second

// UseDialer keeps a slow name server from delaying each new connection.
func UseDialer(t *http.Transport) {
	t.DialContext = (&dial.Dialer{Timeout: connectTimeout}).DialContext
}
