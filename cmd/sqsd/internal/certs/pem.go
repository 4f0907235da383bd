package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"sqsd/cmd/internal/text"
)

// wholePEM normalizes a PEM file, and rejects a corrupt block, which package pem would skip silently. Concatenated files may lack the
// newline between them.
func wholePEM(content string) ([]byte, error) {
	const begin = "-----BEGIN "
	var whole, part strings.Builder
	begun := 0 // first line of the current block; 0 before the first block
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
			line = strings.Trim(line, `"'`) // quotes left over from an environment variable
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

// keyPair parses a certificate chain and its private key.
func keyPair(certificate, key string) (tls.Certificate, error) {
	chain, err := wholePEM(certificate)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("certificate: %w", err)
	}
	secret, err := wholePEM(key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("private key: %w", err)
	}

	pair, err := tls.X509KeyPair(chain, secret)
	switch {
	case err == nil:
	case bytes.Contains(secret, []byte("ENCRYPTED")):
		err = errors.New("private key: passphrases are not supported: remove the passphrase with openssl pkey -in FILE -out FILE")
	case strings.Contains(err.Error(), "does not match"):
		err = fmt.Errorf("%w: the key's certificate must come first in the certificate file", err)
	}
	return pair, err
}

// parseCAs parses the CA certificates in a file's content. It skips complete ones that crypto/x509 does not support, because the bundles of
// operating systems have contained some, for example with a negative serial number.
func parseCAs(content string) (*x509.CertPool, error) {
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
		if err == nil {
			pool.AddCert(c)
		} else if _, truncated := asn1.Unmarshal(block.Bytes, new(asn1.RawValue)); truncated != nil {
			return nil, err
		}
	}

	if pool.Equal(x509.NewCertPool()) {
		return nil, errors.New("the file contains no certificate")
	}
	return pool, nil
}
