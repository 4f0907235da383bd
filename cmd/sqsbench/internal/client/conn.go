package client

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	dialTimeout = 5 * time.Second
	// A server closes a connection that stays silent: sqsd after ten seconds if it has had no request, and otherwise after three minutes.
	// The client dials again well before that, because the next request would fail through no fault of the server.
	maxUnused = 5 * time.Second
	maxIdle   = time.Minute
)

// Client is one HTTP/1.1 connection to an SQS server. It dials when first used and again after a failure, and never retries a request by
// itself: after an error the outcome is unknown. It is not safe for concurrent use.
type Client struct {
	// Timeout bounds each call beyond the time that the call itself asks to wait.
	Timeout time.Duration
	// TLS configures connections to an https endpoint; nil trusts the system's CAs.
	TLS   *tls.Config
	Style Style

	endpoint *url.URL
	signer   *Signer // nil: requests are not signed
	conn     net.Conn
	useBy    time.Time // after which conn is replaced
	reader   *bufio.Reader
	payload  bytes.Buffer
	out      []byte
	in       bytes.Buffer
}

// New prepares a connection without dialing. signer may be nil.
func New(endpoint *url.URL, signer *Signer, timeout time.Duration) *Client {
	return &Client{Timeout: timeout, endpoint: endpoint, signer: signer}
}

// ParseEndpoints parses comma-separated server URLs. It rejects paths, because JSON requests go to "/".
func ParseEndpoints(text string) (all []*url.URL, err error) {
	for part := range strings.SplitSeq(text, ",") {
		u, err := url.Parse(strings.TrimSpace(part))
		if err != nil {
			return nil, err
		}

		u.Path = strings.TrimSuffix(u.Path, "/")
		if (u.Scheme != "http" && u.Scheme != "https") || *u != (url.URL{Scheme: u.Scheme, Host: u.Host}) || u.Hostname() == "" {
			return nil, fmt.Errorf("endpoint %q: want http://host:port or https://host:port", part)
		}
		all = append(all, u)
	}
	return all, nil
}

// Close ends the connection; a later call dials again.
func (c *Client) Close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// protocol is how a request is labeled and signed.
type protocol struct {
	service, contentType string
	target               string // the SQS operation; the Query protocol has it in the body
}

var snsProtocol = protocol{service: "sns", contentType: formContentType}

func sqsProtocol(operation string) protocol {
	return protocol{"sqs", "application/x-amz-json-1.0", operation}
}

// post sends the payload, and leaves the response body in c.in.
func (c *Client) post(p protocol, timeout time.Duration) (*http.Response, error) {
	if err := c.Connect(); err != nil {
		return nil, err
	}
	answer, err := c.exchange(p, timeout)
	if err != nil || answer.Close {
		c.Close()
	}
	c.useBy = time.Now().Add(maxIdle)
	return answer, err
}

// Connect dials unless the connection is open and recent.
func (c *Client) Connect() (err error) {
	if c.conn != nil && time.Now().Before(c.useBy) {
		return nil
	}

	c.Close()
	address := c.endpoint.Host
	if c.endpoint.Port() == "" {
		address = net.JoinHostPort(c.endpoint.Hostname(), c.endpoint.Scheme)
	}

	dialer := &net.Dialer{Timeout: dialTimeout}
	if c.endpoint.Scheme == "https" {
		c.conn, err = tls.DialWithDialer(dialer, "tcp", address, c.TLS)
	} else {
		c.conn, err = dialer.Dial("tcp", address)
	}
	if err != nil {
		c.conn = nil // not a nil *tls.Conn
		return err
	}

	c.reader = bufio.NewReaderSize(c.conn, 32<<10)
	c.useBy = time.Now().Add(maxUnused)
	return nil
}

func (c *Client) exchange(p protocol, timeout time.Duration) (*http.Response, error) {
	if err := c.conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}

	c.out = append(c.appendHead(c.out[:0], p), c.payload.Bytes()...)
	if _, err := c.conn.Write(c.out); err != nil {
		return nil, err
	}

	answer, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		return nil, err
	}

	c.in.Reset()
	_, err = c.in.ReadFrom(answer.Body)
	return answer, errors.Join(err, answer.Body.Close())
}

const firstAttempt = "attempt=1; max=3"

func (c *Client) appendHead(b []byte, p protocol) []byte {
	b = append(b, "POST / HTTP/1.1\r\nHost: "...)
	b = append(b, c.endpoint.Host...)
	b = append(append(b, "\r\nContent-Type: "...), p.contentType...)
	if p.target != "" {
		b = append(append(b, "\r\nX-Amz-Target: AmazonSQS."...), p.target...)
	}
	b = append(b, "\r\nContent-Length: "...)
	b = strconv.AppendInt(b, int64(c.payload.Len()), 10)

	b = append(b, "\r\nAmz-Sdk-Request: "+firstAttempt+"\r\nAmz-Sdk-Invocation-Id: "...) // as an SDK does
	var signedID string
	if c.Style.SDKHeaders {
		signedID = fmt.Sprintf("%08x-0000-4000-8000-%012x", rand.Uint32(), rand.Uint64()>>16)
		b = append(append(b, signedID...), unsignedSDKHeaders...)
		if p.target != "" {
			b = append(b, "\r\nX-Amzn-Query-Mode: true"...)
		}
	} else {
		b = strconv.AppendUint(b, rand.Uint64(), 16)
	}

	if c.signer != nil {
		b = c.signer.appendHeaders(b, c.endpoint.Host, p, signedID, c.payload.Bytes())
	}
	return append(b, "\r\n\r\n"...)
}
