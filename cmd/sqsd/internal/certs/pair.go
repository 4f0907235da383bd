package certs

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsd/internal/config/reload"
)

// The files of a node's certificate directory.
const (
	caFile          = "ca.crt"
	certificateFile = "tls.crt"
	keyFile         = "tls.key"
)

// Pair is a certificate with its key. A nil Pair is valid and leaves connections unencrypted.
type Pair struct {
	file   string
	logger *slog.Logger
	config *tls.Config
	latest atomic.Pointer[keyMaterial]
}

// keyMaterial is the last valid content of the files.
type keyMaterial struct {
	tls.Certificate
	authorities *x509.CertPool // the CAs that issue node certificates; nil if clients need no certificate
}

// Open loads a server certificate, and reloads it on changes until ctx ends.
func Open(ctx context.Context, certificate, key string, logger *slog.Logger) (*Pair, error) {
	p := &Pair{file: certificate, logger: logger}
	// HTTP/2 is not offered: multiplexing would bypass the connection limit.
	p.config = &tls.Config{GetCertificate: p.toClient}
	return p, reload.Watch(ctx, logger, reload.All(p.use, reload.File{Name: certificate}, reload.File{Name: key, Secret: true}))
}

// OpenNode loads the files for mutual TLS from dir, and reloads them on changes until ctx ends.
func OpenNode(ctx context.Context, dir string, logger *slog.Logger) (*Pair, error) {
	p := &Pair{file: filepath.Join(dir, certificateFile), logger: logger}
	p.config = &tls.Config{
		MinVersion: tls.VersionTLS13, GetCertificate: p.toClient, GetClientCertificate: p.toServer,
		// Both sides verify the peer's certificate in the same way, on every connection.
		ClientAuth: tls.RequireAnyClientCert, InsecureSkipVerify: true, SessionTicketsDisabled: true,
		VerifyConnection: func(c tls.ConnectionState) error { return verify(c.PeerCertificates, p.latest.Load().authorities) },
	}
	return p, reload.Watch(ctx, logger, reload.All(p.use, reload.File{Name: p.file},
		reload.File{Name: filepath.Join(dir, keyFile), Secret: true}, reload.File{Name: filepath.Join(dir, caFile)}))
}

func (p *Pair) toClient(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return &p.latest.Load().Certificate, nil
}

func (p *Pair) toServer(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return &p.latest.Load().Certificate, nil
}

// use replaces the current certificates with those in the files.
func (p *Pair) use(contents []string) (err error) {
	h := &keyMaterial{}
	if h.Certificate, err = keyPair(contents[0], contents[1]); err != nil {
		return fmt.Errorf("%s: %w", p.file, err)
	}

	if len(contents) > 2 {
		if h.authorities, err = parseCAs(contents[2]); err != nil {
			return fmt.Errorf("%s: %w", filepath.Join(filepath.Dir(p.file), caFile), err)
		}

		err := h.verifyAsPeer()
		invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
		// A node may start with an expired certificate, and loads a new one when it appears.
		if starts := p.latest.Load() == nil; err != nil && !(starts && invalid.Reason == x509.Expired) {
			return err
		}
	}

	p.latest.Store(h)
	p.logger.Info("loaded certificate", "file", p.file, "expires", h.Leaf.NotAfter)
	p.watch(h)
	return nil
}

// verifyAsPeer returns the error with which a peer that trusts the same CAs would reject this certificate.
func (h *keyMaterial) verifyAsPeer() error {
	chain, err := x509.ParseCertificates(bytes.Join(h.Certificate.Certificate, nil))
	if err != nil {
		return err
	}
	return verify(chain, h.authorities)
}

// verify checks that a certificate chain is currently valid, ignoring names and key usages.
func verify(chain []*x509.Certificate, authorities *x509.CertPool) error {
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}

	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots: authorities, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return asExpired(err)
}

// Listen wraps a listener in TLS.
func (p *Pair) Listen(l net.Listener) net.Listener {
	if p == nil {
		return l
	}
	return tls.NewListener(l, p.config)
}

// Client wraps an outgoing peer connection in TLS.
func (p *Pair) Client(conn net.Conn) net.Conn {
	if p == nil {
		return conn
	}
	return newGatheringClient(conn, p.config)
}

// Expires returns the earliest expiry time of the certificates, or zero if there are none.
func Expires(all ...*Pair) (first time.Time) {
	for _, p := range all {
		if p == nil {
			continue
		}
		if end := p.latest.Load().Leaf.NotAfter; first.IsZero() || end.Before(first) {
			first = end
		}
	}
	return first
}
