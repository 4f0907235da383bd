package harness

import (
	"fmt"
	"os"
	"strings"
)

// ConfigureNATS writes the configuration of node n as a NATS JetStream server that syncs every write, and returns its arguments.
func (c *Cluster) ConfigureNATS(n int) (args []string, err error) {
	// The default of max_file_store depends on the free space at each start, which the other servers reduce.
	config := fmt.Sprintf("server_name: nats%d\nlisten: %q\njetstream { store_dir: %q, sync_interval: always, max_file_store: 1TB }\n",
		n, c.Clients[n-1], c.Dirs[n-1])
	if len(c.Clients) > 1 {
		// Without advertise, the servers would learn each other's listen addresses and bypass the proxies.
		config += fmt.Sprintf("cluster { name: bench, listen: %q, advertise: %q, routes: [\"nats://%s\"] }\n",
			c.Peers[n-1], c.Advertised()[n-1], strings.Join(c.Advertised(), `", "nats://`))
	}
	file := c.Dirs[n-1] + ".conf"
	return []string{"--config", file}, os.WriteFile(file, []byte(config), 0o644)
}
