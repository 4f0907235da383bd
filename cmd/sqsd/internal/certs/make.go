package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"sqsd/cmd/internal/text"
	"sqsd/node/topology/cluster"
)

const (
	caYears = 10
	// nodeYears is the longest validity that browsers accept.
	nodeYears = 2
	// early backdates certificates, to allow for clock skew.
	early = time.Hour

	caKeyFile = "ca.key"
)

// NewCA creates a CA in dir: the public ca.crt, and ca.key, which signs certificates.
func NewCA(dir string, now time.Time) error {
	// The directory of a node has the certificate of its CA without the key.
	certificate := filepath.Join(dir, caFile)
	if _, err := os.Lstat(certificate); err == nil {
		return fmt.Errorf("%s already exists, and sqsd never overwrites a CA: use another directory", certificate)
	}

	authority := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "sqsd CA " + now.Format(time.DateOnly)},
		NotBefore: now.Add(-early), NotAfter: now.AddDate(caYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	return save(authority, nil, dir, caFile, caKeyFile)
}

// hostPattern matches a DNS name, which may begin with *.
var hostPattern = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9_-][A-Za-z0-9_.-]*$`)

// NewNode issues a node certificate from the CA in dir. It writes ca.crt, tls.crt and tls.key to a subdirectory named after the first host,
// and returns that directory.
func NewNode(dir string, hosts []string, now time.Time) (made string, err error) {
	public, err := text.ReadCommented(filepath.Join(dir, caFile), maxCABytes)
	if err != nil {
		return "", err
	}
	secret, err := text.ReadCommented(filepath.Join(dir, caKeyFile), maxCABytes)
	if err != nil {
		return "", err
	}
	authority, err := keyPair(public, secret)
	if err != nil {
		return "", fmt.Errorf("%s: %w", dir, err)
	}

	node := &x509.Certificate{
		Subject:   pkix.Name{CommonName: hosts[0]},
		NotBefore: now.Add(-early), NotAfter: now.AddDate(nodeYears, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	}
	if node.NotAfter.After(authority.Leaf.NotAfter) {
		node.NotAfter = authority.Leaf.NotAfter
	}

	for _, host := range hosts {
		host = cluster.CanonicalHost(host)
		if ip := net.ParseIP(host); ip != nil {
			node.IPAddresses = append(node.IPAddresses, ip)
		} else if hostPattern.MatchString(host) {
			node.DNSNames = append(node.DNSNames, host)
		} else {
			return "", fmt.Errorf("%q must be a host name or an IP address, without a port", host)
		}
	}

	made = filepath.Join(dir, hosts[0])
	if err := save(node, &authority, made, certificateFile, keyFile); err != nil {
		return "", err
	}
	return made, os.WriteFile(filepath.Join(made, caFile), []byte(public), 0o644)
}

// save signs a certificate with a CA, or self-signs it if by is nil, and writes it and its new key into a directory. It never overwrites a
// key.
func save(c *x509.Certificate, by *tls.Certificate, dir, certificate, private string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}

	if by == nil {
		by = &tls.Certificate{Leaf: c, PrivateKey: key}
	}
	signed, err := x509.CreateCertificate(rand.Reader, c, by.Leaf, &key.PublicKey, by.PrivateKey)
	if err != nil {
		return err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}

	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	name := filepath.Join(dir, private)
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists, and sqsd never overwrites a key: move the file away first", name)
	} else if err != nil {
		return err
	}
	err = errors.Join(pem.Encode(file, &pem.Block{Type: "PRIVATE KEY", Bytes: secret}), file.Close())
	if err != nil {
		return err
	}

	public := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	return os.WriteFile(filepath.Join(dir, certificate), public, 0o644)
}
