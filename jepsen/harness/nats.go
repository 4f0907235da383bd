package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// ConfigureNATS writes the configuration of node n as a NATS JetStream server that syncs every write, and returns its arguments.
func (c *Cluster) ConfigureNATS(n int) (args []string, err error) {
	return c.ConfigureSecureNATS(n, NATSSecurity{})
}

// NATSSecurity has the counterparts of sqsd's security settings. Each is optional.
type NATSSecurity struct {
	// Certs is a directory from "sqsd cert node". Clients then use TLS, and servers mutual TLS.
	Certs string
	// User is the name and password of the only user, who may use JetStream and the subject of that name.
	User string
	// EncryptionKey encrypts the stored messages with AES-GCM.
	EncryptionKey string
}

// ConfigureSecureNATS is like ConfigureNATS, with security settings.
func (c *Cluster) ConfigureSecureNATS(n int, s NATSSecurity) (args []string, err error) {
	var tls, encryption string
	if s.Certs != "" {
		tls = fmt.Sprintf("tls { cert_file: %q, key_file: %q, ca_file: %q }\n",
			filepath.Join(s.Certs, "tls.crt"), filepath.Join(s.Certs, "tls.key"), filepath.Join(s.Certs, "ca.crt"))
	}
	if s.EncryptionKey != "" {
		encryption = fmt.Sprintf(", cipher: aes, key: %q", s.EncryptionKey)
	}

	// The default of max_file_store depends on the free space at each start, which the other servers reduce.
	config := fmt.Sprintf("server_name: nats%d\nlisten: %q\njetstream { store_dir: %q, sync_interval: always, max_file_store: 1TB%s }\n%s",
		n, c.Clients[n-1], c.Dirs[n-1], encryption, tls)
	if s.User != "" {
		config += fmt.Sprintf(`authorization { users: [{ user: %[1]q, password: %[1]q, `+
			`permissions: { publish: [%[1]q, "$JS.>"], subscribe: "_INBOX.>" } }] }`+"\n", s.User)
	}
	if len(c.Clients) > 1 {
		// Without advertise, the servers would learn each other's listen addresses and bypass the proxies.
		config += fmt.Sprintf("cluster { name: bench, listen: %q, advertise: %q, routes: [\"nats://%s\"]\n%s}\n",
			c.Peers[n-1], c.Advertised()[n-1], strings.Join(c.Advertised(), `", "nats://`), tls)
	}

	file := c.Dirs[n-1] + ".conf"
	return []string{"--config", file}, os.WriteFile(file, []byte(config), 0o600)
}
