package traffic

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// RequestTimeout is the read timeout of the AWS SDK for Python.
	RequestTimeout = time.Minute
	// sendBufferBytes keeps the bodies of waiting clients from exhausting the kernel's socket memory, which the nodes share.
	sendBufferBytes = 128 << 10
)

// errRejected is a 503 that does not call its outcome unknown. The ledger verifies that it had no effect. Other errors count as unknown.
var errRejected = errors.New("rejected")

var responseBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// connection is a keep-alive HTTP/1.1 connection. It holds no body while it waits, so that thousands of them cost little.
type connection struct {
	addresses []string // the first one is in use
	conn      net.Conn
	reader    *bufio.Reader
}

func (c *connection) Connect() (err error) {
	if c.conn != nil {
		return nil
	}
	if c.conn, err = net.DialTimeout("tcp", c.addresses[0], RequestTimeout); err != nil {
		return err
	}
	c.reader = bufio.NewReader(c.conn)
	return c.conn.(*net.TCPConn).SetWriteBuffer(sendBufferBytes)
}

func (c *connection) Close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

func (c *connection) failOver() {
	if len(c.addresses) > 1 {
		c.Close()
		c.addresses = slices.Concat(c.addresses[1:], c.addresses[:1])
	}
}

// post sends the concatenated parts of a request. It passes the string members of a successful response to read, which may be nil.
func (c *connection) post(action string, read func(key, value []byte), parts [][]byte) error {
	if err := c.Connect(); err != nil {
		return err
	}

	writeErr := c.write(action, parts) // a node may reject a request without reading all of it
	response, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		c.Close()
		return cmp.Or(writeErr, err)
	}

	buffer := responseBuffers.Get().(*bytes.Buffer)
	defer responseBuffers.Put(buffer)
	buffer.Reset()
	if _, err = buffer.ReadFrom(response.Body); err != nil || writeErr != nil || response.Close {
		c.Close()
	}

	switch body := buffer.Bytes(); {
	case err != nil:
		return err
	case response.StatusCode == http.StatusServiceUnavailable && !saysUnknown(body):
		return fmt.Errorf("%w: %s", errRejected, body)
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("status %d: %s", response.StatusCode, body)
	case read != nil:
		scanStrings(body, read)
	}
	return nil
}

func (c *connection) write(action string, parts [][]byte) error {
	length := 0
	for _, part := range parts {
		length += len(part)
	}

	head := fmt.Appendf(nil, "POST / HTTP/1.1\r\nHost: %s\r\nContent-Type: application/x-amz-json-1.0\r\n"+
		"X-Amz-Target: AmazonSQS.%s\r\nContent-Length: %d\r\n\r\n", c.addresses[0], action, length)
	if err := c.conn.SetDeadline(time.Now().Add(RequestTimeout)); err != nil {
		return err
	}

	request := append(net.Buffers{head}, parts...)
	_, err := request.WriteTo(c.conn)
	return err
}

func saysUnknown(body []byte) bool {
	for _, text := range []string{"may have", "unknown", "disconnected", "has stopped"} {
		if bytes.Contains(body, []byte(text)) {
			return true
		}
	}
	return false
}

// scanStrings finds the members with string values in compact JSON that has no escaped quotes.
func scanStrings(text []byte, read func(key, value []byte)) {
	var key, separator []byte
	for part := range bytes.SplitSeq(text, []byte(`"`)) {
		if string(separator) == ":" {
			read(key, part)
		}
		key, separator = separator, part
	}
}
