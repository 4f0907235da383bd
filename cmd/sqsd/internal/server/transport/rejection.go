package transport

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"unicode"

	"sqsd/node/peers"
)

// probeError is the failure of a connection that shows no sign of coming from a node: a health check, a port scan or a browser.
type probeError struct{ error }

// markProbe classifies a failure of the TLS handshake or of the opening. A node with the wrong CA, or without TLS, is not a probe.
func markProbe(err error) error {
	record, isNotTLS := errors.AsType[tls.RecordHeaderError](err)
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case op != nil && op.Op == "remote error": // a TLS alert
		return err
	case isNotTLS && !bytes.HasPrefix([]byte(peerOpening), record.RecordHeader[:]), errors.Is(err, errNotPeer),
		op != nil, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, os.ErrDeadlineExceeded):
		return probeError{err}
	}
	return err
}

// logRejection warns of each cause at most once a minute, because a misconfigured node keeps retrying.
func (t *Transport) logRejection(conn net.Conn, err error) {
	about := []any{"address", conn.RemoteAddr().String(), "error", err}
	_, isProbe := errors.AsType[probeError](err)
	if isProbe || errors.Is(err, peers.ErrOtherNode) || level(err) == slog.LevelDebug { // the dialer logs that it has found another node
		t.logger.Debug("rejected a peer connection", about...)
		return
	}
	cause := strings.Join(strings.FieldsFunc(err.Error(), unicode.IsDigit), "") // without ports and times
	t.rejected.AddKind(cause, about...)
}
