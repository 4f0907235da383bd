package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"
)

// RenewalAdvice tells an operator what to do about a certificate that has expired or expires soon.
const RenewalAdvice = "replace it with a new certificate from sqsd cert node; the node reloads it without a restart"

// ExpiredError is the verification error for an expired certificate.
type ExpiredError struct{ x509.CertificateInvalidError }

// At returns the expiry time.
func (e *ExpiredError) At() time.Time { return e.Cert.NotAfter }

// Error names the certificate, and says what to do.
func (e *ExpiredError) Error() string {
	return fmt.Sprintf("certificate has expired: %q was valid until %s: %s",
		e.Cert.Subject.CommonName, e.At().Format(time.RFC3339), RenewalAdvice)
}

// Unwrap returns the error from package x509.
func (e *ExpiredError) Unwrap() error { return e.CertificateInvalidError }

// asExpired converts an x509 error to an [ExpiredError] if the certificate has expired.
func asExpired(err error) error {
	invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
	if invalid.Reason == x509.Expired && invalid.Cert != nil && time.Now().After(invalid.Cert.NotAfter) {
		return &ExpiredError{invalid}
	}
	return err
}

// Explain replaces a peer's TLS alert, which gives no details, with a clear error if this node's own certificate has expired.
func (p *Pair) Explain(err error) error {
	alert, _ := errors.AsType[*net.OpError](err)
	if p == nil || alert == nil || alert.Op != "remote error" {
		return err
	}
	if own, ok := errors.AsType[*ExpiredError](p.latest.Load().verifyAsPeer()); ok {
		return fmt.Errorf("the peer rejects this node, whose certificate expired at %s", own.At().Format(time.RFC3339))
	}
	return err
}

// watch warns once the certificate has expired, unless it has been replaced by then.
func (p *Pair) watch(h *keyMaterial) {
	if p.latest.Load() != h {
		return
	}

	if left := time.Until(h.Leaf.NotAfter); left > 0 {
		time.AfterFunc(left, func() { p.watch(h) })
		return
	}

	p.logger.Warn("this node's certificate has expired, so peers and clients reject it: "+RenewalAdvice, "file", p.file,
		"name", h.Leaf.Subject.CommonName, "expired", h.Leaf.NotAfter)
}
