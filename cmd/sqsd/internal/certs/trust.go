package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"sqsd/cmd/internal/text"
	"sqsd/node/topology/cluster"
)

// maxCABytes limits the size of a CA file. A system bundle has about 200 KB.
const maxCABytes = 4 << 20

// ClientConfig returns the TLS configuration with which a command verifies the server at host: against the CAs in file, or against the
// system's CAs if file is empty. The name of a loopback host is not verified, because the certificate carries the server's external name.
func ClientConfig(file, host string) (*tls.Config, error) {
	var authorities *x509.CertPool
	if file != "" {
		content, err := text.ReadCommented(file, maxCABytes)
		if err != nil {
			return nil, err
		}
		if authorities, err = parseCAs(content); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}

	c := &tls.Config{RootCAs: authorities}
	if cluster.IsLoopback(host) {
		c.InsecureSkipVerify = true // skips only the name; the chain is verified here
		c.VerifyConnection = func(s tls.ConnectionState) error { return verify(s.PeerCertificates, authorities) }
	}
	return c, nil
}
