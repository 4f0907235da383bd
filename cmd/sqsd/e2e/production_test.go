//go:build linux

package e2e

import (
	"cmp"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// productionGuide is docs/start/production.md on one machine. The test starts the services that systemd would start.
type productionGuide struct {
	runbook
	nodes    *membership
	admins   []string
	balancer string
}

func openProductionGuide(t *testing.T) productionGuide {
	free := freeAddresses(t, 4)
	g := productionGuide{openRunbook(t, "start/production.md"), newMembership(t, 3), free[:3], free[3]}
	g.provide(t, "apt-get", "true")
	g.provide(t, "systemctl", "true")
	g.want(t, "mkdir docs haproxy prometheus backups", exitOK)
	must(t, os.CopyFS(g.home+"/docs/deploy", os.DirFS("../../../docs/deploy")))

	owner, err := user.Current()
	must(t, err)
	group, err := user.LookupGroupId(owner.Gid)
	must(t, err)
	pairs := []string{
		"-o sqsd", "-o " + owner.Uid, "user haproxy", "user " + owner.Username, "group haproxy", "group " + group.Name,
		"/etc/haproxy", g.home + "/haproxy", "/etc/prometheus", g.home + "/prometheus",
		"sqs.example.org:9324", g.balancer, "sqs.example.org", "127.0.0.1",
		`"a.example.org b.example.org c.example.org"`, "127.0.0.1", "HOST=a.example.org", "HOST=127.0.0.1",
	}
	for i, host := range []string{"a.example.org", "b.example.org", "c.example.org"} {
		pairs = append(pairs, host+":7001", g.nodes.Peers[i], host+":9324", g.nodes.Clients[i], host+":9320", g.admins[i])
	}
	g.runbook = g.replacing(t, pairs...).on(g.nodes.Dirs[0])
	return g
}

// startNode passes the listen addresses as flags too, because the harness would otherwise choose its own.
func (g productionGuide) startNode(t *testing.T, i int) {
	etc := t.TempDir()
	listen, admin, peer := g.nodes.Clients[i], g.admins[i], g.nodes.Peers[i]
	g.replacing(t, "/etc/sqsd", etc, "rack-a", "rack-"+string(rune('a'+i)),
		"0.0.0.0:9324", listen, "0.0.0.0:9320", admin, "0.0.0.0:7001", peer, "$HOST:7001", peer,
	).follow(t, "3. Start the nodes", 1)
	startChild(t, "--config", etc+"/sqsd.conf", "--data-dir", g.nodes.Dirs[i], "--listen", listen, "--admin-listen", admin)
}

// sendThroughBalancer runs HAProxy on a loopback port, and with internal sockets whose names are unique on the machine.
func (g productionGuide) sendThroughBalancer(t *testing.T) {
	const heading = "5. Add a load balancer"
	needProgram(t, "haproxy")
	g.follow(t, heading, 1)
	file := g.home + "/haproxy/haproxy.cfg"
	text, err := os.ReadFile(file)
	must(t, err)
	local := strings.NewReplacer("bind :9324", "bind "+g.balancer, "sqsd-nodes", "sqsd-"+g.balancer, "/etc/haproxy", g.home+"/haproxy")
	must(t, os.WriteFile(file, []byte(local.Replace(string(text))), 0o600))

	proxy := &spawn(t, "haproxy", []string{"-db", "-f", file}, nil).process
	proxy.endpoint = "https://" + g.balancer
	proxy.trust(t, g.home+"/lb-certs")
	proxy.waitReady(t)
	g.follow(t, heading, 2)
	g.want(t, "sqsd queue peek first", exitOK, "hello")
}

// backUp runs the command of the service that the guide starts.
func (g productionGuide) backUp(t *testing.T) {
	g.provide(t, "systemctl", `[ "$1" != start ] ||
		sed -n 's|/var/lib/sqsd-backups|backups|; s|^ExecStart=/usr/bin/||p' "docs/deploy/$2.service" | sh`)
	g.follow(t, "6. Schedule backups", 1)
	g.want(t, "sqsd backups list backups; cat users.json", exitOK, ".point", "admin")
}

// scrape fetches every target of the Prometheus configuration that the guide writes.
func (g productionGuide) scrape(t *testing.T) {
	g.follow(t, "7. Install the alerts", 1)
	var config struct {
		Jobs []struct {
			Scheme string
			Path   string `yaml:"metrics_path"`
			TLS    struct {
				CA string `yaml:"ca_file"`
			} `yaml:"tls_config"`
			Groups []struct{ Targets []string } `yaml:"static_configs"`
		} `yaml:"scrape_configs"`
	}
	must(t, yaml.Unmarshal([]byte(g.want(t, "cat prometheus/prometheus.yml", exitOK)), &config))
	if len(config.Jobs) == 0 {
		t.Fatal("Prometheus has no jobs")
	}

	for _, job := range config.Jobs {
		if targets := job.Groups[0].Targets; !slices.Equal(targets, g.admins) {
			t.Fatalf("Prometheus scrapes %v, want %v", targets, g.admins)
		}
		var prometheus process
		prometheus.trust(t, filepath.Dir(strings.Replace(job.TLS.CA, "/etc", g.home, 1)))
		for _, target := range g.admins {
			response, err := prometheus.http.Get(job.Scheme + "://" + target + cmp.Or(job.Path, "/metrics"))
			must(t, err)
			response.Body.Close()
			if response.StatusCode != http.StatusOK {
				t.Errorf("%s: %s", response.Request.URL, response.Status)
			}
		}
	}
}

func TestProductionGuideWorks(t *testing.T) {
	skipIfShort(t)
	g := openProductionGuide(t)
	g.follow(t, "2. Create the certificates", 1)
	g.follow(t, "2. Create the certificates", 2)
	for i := range 3 {
		g.startNode(t, i)
	}
	wantLinesLike(t, g.follow(t, "4. Create the first user", 1), g.block(t, "4. Create the first user", 2))

	t.Run("load balancer", g.sendThroughBalancer)
	t.Run("backups", g.backUp)
	t.Run("alerts", g.scrape)
	g.waitFor(t, g.block(t, "8. Before you go live", 1))
}
