// Package oidc verifies the tokens of OpenID Connect issuers, including those of Kubernetes service accounts.
//
// An issuer's public keys are stored with it in the user database, so a node verifies tokens while the issuer is down, also after a
// restart. Each node's [Keyring] fetches them again periodically, and when a token names an unknown key.
package oidc

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/wire"
)

// Source is where an issuer's keys come from.
type Source string

// The sources of keys.
const (
	Discovery  Source = "discovery"  // the issuer's OpenID configuration names their address
	Kubernetes Source = "kubernetes" // the API server of the cluster in which the nodes run
	File       Source = "file"       // an administrator has supplied them, and no node contacts the issuer
)

// Issuer is an issuer of tokens. It has a name, because several Kubernetes clusters can have the same URL.
type Issuer struct {
	Name   string `json:"name"`
	URL    string `json:"url"` // the claim iss
	Source Source `json:"source"`
	// CA has the certificates that verify the source, in PEM. If it is empty, those of the system do. For Kubernetes it pins the cluster,
	// so that a node in another one cannot replace the keys.
	CA   string `json:"ca,omitempty"`
	Keys string `json:"keys"` // a JSON Web Key Set, as in KeySet.Text
}

const (
	fetchTimeout      = 5 * time.Second
	maxDocumentBytes  = 1 << 20
	maxHeaderBytes    = 64 << 10
	configurationPath = "/.well-known/openid-configuration"
)

// serviceAccountDir is where Kubernetes mounts a pod's token and its cluster's CA. Tests replace it.
var serviceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

// Complete fills in what an administrator need not state: the keys and, for Kubernetes, the URL and the CA. It describes the keys that it
// has skipped.
func (i *Issuer) Complete(ctx context.Context) (skipped []string, err error) {
	if i.Source == Kubernetes {
		ca, err := os.ReadFile(filepath.Join(serviceAccountDir, "ca.crt"))
		if err != nil {
			return nil, fmt.Errorf("this node has no Kubernetes service account: mount its token in the pod, or give the issuer's URL (%w)", err)
		}
		i.CA = string(ca)

		var c configuration
		if err := i.getJSON(ctx, apiServer()+configurationPath, &c); err != nil {
			return nil, err
		}
		i.URL = c.Issuer
	}

	set, err := i.CurrentKeys(ctx)
	if err != nil {
		return nil, err
	}
	i.Keys = set.Text
	return set.Skipped, i.Check()
}

// Check rejects an issuer that could verify no token.
func (i *Issuer) Check() error {
	switch {
	case i.Source != Discovery && i.Source != Kubernetes && i.Source != File:
		return fmt.Errorf("unknown source of keys %q", i.Source)
	case i.URL == "":
		return errors.New("the URL must be the claim iss of the issuer's tokens")
	}
	_, _, err := parseKeys([]byte(i.Keys))
	return err
}

// IsSameParty reports whether the same party certainly signs for two issuers. Fetched keys may differ, because they follow its rotations.
func (i Issuer) IsSameParty(other Issuer) bool {
	return i.URL == other.URL && i.Source == other.Source && i.CA == other.CA && (i.Source != File || i.Keys == other.Keys)
}

// configuration is the part of OpenID Connect Discovery's document that leads to the keys.
type configuration struct {
	Issuer  string `json:"issuer"`
	KeysURL string `json:"jwks_uri"`
}

func apiServer() string {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	return "https://" + net.JoinHostPort(cmp.Or(host, "kubernetes.default.svc"), cmp.Or(port, "443"))
}

// CurrentKeys fetches the issuer's keys, unless an administrator has supplied them.
func (i *Issuer) CurrentKeys(ctx context.Context) (KeySet, error) {
	if i.Source == File {
		return canonicalKeys([]byte(i.Keys))
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()

	address, err := i.keysAddress(ctx)
	if err != nil {
		return KeySet{}, err
	}
	set, err := i.get(ctx, address)
	if err != nil {
		return KeySet{}, err
	}
	return canonicalKeys(set)
}

func (i *Issuer) keysAddress(ctx context.Context) (string, error) {
	if i.Source == Kubernetes {
		return apiServer() + "/openid/v1/jwks", nil // not the discovered address, which must not get the node's token
	}

	var c configuration
	if err := i.getJSON(ctx, strings.TrimSuffix(i.URL, "/")+configurationPath, &c); err != nil {
		return "", err
	}

	if c.Issuer != i.URL {
		return "", fmt.Errorf("the issuer calls itself %q, so that must be its URL instead of %q", wire.Clip(c.Issuer), i.URL)
	}
	if isLoopback(c.KeysURL) && !isLoopback(i.URL) {
		return "", fmt.Errorf("the issuer's jwks_uri %q is a loopback address", wire.Clip(c.KeysURL))
	}
	return c.KeysURL, nil
}

func (i *Issuer) getJSON(ctx context.Context, address string, into any) error {
	text, err := i.get(ctx, address)
	if err != nil {
		return err
	}

	if err := checkShape(text); err != nil {
		return fmt.Errorf("%s %w", address, err)
	}
	if json.Unmarshal(text, into) != nil {
		return fmt.Errorf("%s is not an OpenID configuration", address)
	}
	return nil
}

func (i *Issuer) get(ctx context.Context, address string) ([]byte, error) {
	if !strings.HasPrefix(address, "https://") && !isLoopback(address) {
		return nil, fmt.Errorf("%q must be an https URL, or one on loopback", wire.Clip(address))
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	client, err := i.client(req)
	if err != nil {
		return nil, err
	}

	resp, err := client.Do(req)
	if _, isUnknown := errors.AsType[x509.UnknownAuthorityError](err); isUnknown {
		return nil, fmt.Errorf("%w: run sqsd issuer set with --issuer-ca, or again with --kubernetes", err)
	}
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s responded with status %d", address, resp.StatusCode)
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxDocumentBytes+1))
	if len(text) > maxDocumentBytes {
		return nil, fmt.Errorf("%s is larger than 1 MiB", address)
	}
	return text, err
}

// client returns the client for a request, and adds the node's token if it goes to Kubernetes. The client follows no redirect, so it
// reaches only the addresses that the administrator and the issuer's configuration name.
func (i *Issuer) client(req *http.Request) (*http.Client, error) {
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: maxHeaderBytes, TLSClientConfig: &tls.Config{},
	}

	if i.CA != "" || i.Source == Kubernetes {
		transport.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(i.CA)) {
			return nil, errors.New("the issuer's CA has no certificate in PEM")
		}
	}

	if i.Source == Kubernetes {
		token, err := os.ReadFile(filepath.Join(serviceAccountDir, "token")) // the kubelet renews it
		if err != nil {
			return nil, err
		}
		transport.Proxy = nil
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}

	return &http.Client{
		Transport: transport, Timeout: fetchTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

func isLoopback(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || ip.IsLoopback()
}
