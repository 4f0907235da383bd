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

// wholePEM returns the blocks of a PEM file. It rejects a corrupt block, which package pem would skip silently.
func wholePEM(content string) (whole []byte, err error) {
	const begin = "-----BEGIN "
	var lines strings.Builder
	for _, line := range text.Lines(content) {
		lines.WriteString(line + "\n")
	}

	parts := strings.Split(lines.String(), begin)
	number := 1
	for i, part := range parts[1:] {
		number += strings.Count(parts[i], "\n")
		block, _ := pem.Decode([]byte(begin + part))
		if block == nil {
			return nil, fmt.Errorf("the PEM block that begins on line %d is truncated or corrupt", number)
		}
		whole = append(whole, pem.EncodeToMemory(block)...)
	}
	return whole, nil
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

	if bytes.Contains(secret, []byte("ENCRYPTED")) {
		return tls.Certificate{}, errors.New("private key: passphrases are not supported: remove the passphrase with " +
			"openssl pkey -in FILE -out FILE")
	}

	pair, err := tls.X509KeyPair(chain, secret)
	if err != nil {
		return pair, fmt.Errorf("%w: use PEM files in which the key's certificate comes first", err)
	}
	return pair, nil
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
