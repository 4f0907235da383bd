package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"sqsd/cmd/internal/text"
)

// wholePEM is what a file of certificates and keys says, as the standard library reads it. That passes over whatever it does not understand,
// so a part that is damaged is refused here. Files that were joined may lack the line end between them.
func wholePEM(content string) ([]byte, error) {
	const begin = "-----BEGIN "
	var whole, part strings.Builder
	begun := 0 // the line in which the part begins; 0 before the first one
	end := func() error {
		if block, _ := pem.Decode([]byte(part.String())); begun > 0 && block == nil {
			return fmt.Errorf("the PEM block that begins on line %d is truncated or corrupt", begun)
		}
		whole.WriteString(part.String())
		part.Reset()
		return nil
	}
	for number, joined := range text.Lines(content) {
		for line := range strings.SplitSeq(strings.ReplaceAll(joined, "-----"+begin, "-----\n"+begin), "\n") {
			line = strings.Trim(line, `"'`) // as variables have it
			if strings.HasPrefix(line, begin) {
				if err := end(); err != nil {
					return nil, err
				}
				begun = number
			}
			part.WriteString(line + "\n")
		}
	}
	err := end()
	return []byte(whole.String()), err
}

// keyPair is a certificate, with those between it and its authority, and its key.
func keyPair(certificate, key string) (tls.Certificate, error) {
	chain, err := wholePEM(certificate)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("certificate: %w", err)
	}
	secret, err := wholePEM(key)
	if err == nil && bytes.Contains(secret, []byte("ENCRYPTED")) {
		err = errors.New("passphrases are not supported: remove the passphrase with openssl pkey -in FILE -out FILE")
	}
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("private key: %w", err)
	}
	pair, err := tls.X509KeyPair(chain, secret)
	if err != nil && strings.Contains(err.Error(), "does not match") {
		err = fmt.Errorf("%w: the key's certificate must come first in the certificate file", err)
	}
	return pair, err
}

// authoritiesOf are those of a file, all of them.
func authoritiesOf(content string) (*x509.CertPool, error) {
	rest, err := wholePEM(content)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for block, rest := pem.Decode(rest); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		pool.AddCert(c)
	}
	if pool.Equal(x509.NewCertPool()) {
		return nil, errors.New("the file contains no certificate")
	}
	return pool, nil
}
