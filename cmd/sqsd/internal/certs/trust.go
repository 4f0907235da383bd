package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cluster"
)

// maxAuthorities bounds a file of authorities. Those of a whole system have some 200 KB.
const maxAuthorities = 4 << 20

// Trust is how a command checks the server at a host: its certificate must be of an authority in a file, or without a file of one that
// the system knows. A server on the same machine may have any name, because its certificate has the one that others use.
func Trust(file, host string) (*tls.Config, error) {
	var authorities *x509.CertPool
	if file != "" {
		content, err := text.ReadCommented(file, maxAuthorities)
		if err != nil {
			return nil, err
		}
		if authorities, err = authoritiesOf(content); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	c := &tls.Config{RootCAs: authorities}
	if cluster.IsLoopback(host) {
		c.InsecureSkipVerify = true // the name; the rest is checked here
		c.VerifyConnection = func(s tls.ConnectionState) error { return verify(s.PeerCertificates, authorities) }
	}
	return c, nil
}
