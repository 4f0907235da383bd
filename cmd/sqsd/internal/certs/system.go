package certs

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"runtime"
	"slices"
)

// systemBundles are where Debian, Alpine, Fedora and SUSE keep the system's CAs.
var systemBundles = []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"}

// SystemCAs returns the system's CAs, with those that were added since the process first read them. Go reads them only once. The result is
// nil where the operating system verifies certificates.
func SystemCAs() *x509.CertPool {
	pool, err := x509.SystemCertPool()
	if err != nil || runtime.GOOS == "darwin" || runtime.GOOS == "windows" {
		return nil
	}

	files := slices.Clone(systemBundles)
	if file := os.Getenv("SSL_CERT_FILE"); file != "" {
		files = []string{file}
	}
	for _, dir := range filepath.SplitList(os.Getenv("SSL_CERT_DIR")) {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}

	for _, file := range files {
		content, _ := os.ReadFile(file) // as Go does, skip what is missing or invalid
		pool.AppendCertsFromPEM(content)
	}
	return pool
}
