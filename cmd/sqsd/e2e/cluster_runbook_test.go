package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// documentedCluster is the cluster of docs/operate/cluster.md.
type documentedCluster struct {
	*membership
	book  runbook
	nodes []*child
}

// startNode runs a block that starts a node. The page has the other bootstrap members change the ID.
func (c *documentedCluster) startNode(t *testing.T, heading string, more ...string) {
	i := len(c.nodes)
	host := fmt.Sprintf("%c.example.org", 'a'+i)
	security := c.book.turnTo(t, "operate/security.md").replacing(t, "a.example.org", host)
	if i == 0 {
		security.follow(t, "TLS", 1)
	} else {
		security.want(t, security.quote(t, "TLS", "cert node"), exitOK)
	}
	certs := c.book.home + "/certs/" + host
	book := c.book.replacing(t, "--id 1", fmt.Sprint("--id ", i+1), "0.0.0.0:9324", c.Clients[i],
		"a.example.org:7001", c.Peers[0], "b.example.org:7001", c.Peers[1], "c.example.org:7001", c.Peers[2], "d.example.org:7001", c.Peers[3],
		"certs/a.example.org", certs, "certs/d.example.org", certs, "keys.ini", c.book.home+"/keys.ini")
	args := slices.Concat(book.serverArgs(t, book.block(t, heading, 1)), more, []string{"--data-dir", c.Dirs[i]})
	c.nodes = append(c.nodes, startChild(t, args...))
}

// restart follows the rolling restart for the bootstrap members, and adds settings.
func (c *documentedCluster) restart(t *testing.T, more ...string) {
	book := c.book.turnTo(t, "operate/restarts.md")
	book.provide(t, "systemctl", `echo "$@"`)
	for i, old := range c.nodes[:3] {
		book.on(old.dir).want(t, book.quote(t, "Stopping a node safely", "systemctl"), exitOK, "restart sqsd")
		old.wantStop(t)
		c.nodes[i] = startChild(t, slices.Concat(old.args, more)...)
		c.nodes[i].waitHealth(t, book.quote(t, "Rolling restart", "/health/"), func(status int, _ string) bool { return status == 200 })
	}
}

func TestClusterRunbooksKeepAMessage(t *testing.T) {
	skipIfShort(t)
	const members = "Adding, replacing and removing nodes"
	m := newMembership(t, 4)
	book := openRunbook(t, "operate/cluster.md").on(m.Dirs[0])
	must(t, os.WriteFile(book.home+"/keys.ini", []byte("[app]\naws_access_key_id = app\naws_secret_access_key = app\n"), 0o600))
	c := &documentedCluster{membership: m, book: book}
	for range 3 {
		c.startNode(t, "Running a cluster")
	}
	c.nodes[0].waitReady(t)
	app := c.nodes[0].member("app")
	send(t, app, createQueue(t, app, "jobs"), "kept")

	region := []string{book.quote(t, "Changing the account or region", "--region"), "eu-west-1"}
	c.restart(t, region...)
	eventually(t, func() bool {
		said, _ := book.try(t, book.quote(t, "Changing the account or region", "sqsd doctor"))
		return !strings.Contains(said, "region")
	})

	replicas := strings.Fields(book.turnTo(t, "operate/scaling.md").quote(t, "Scaling and rebalancing", "--replicas"))
	c.startNode(t, members, slices.Concat(region, replicas)...)
	m.waitPlaced(t, 1, 8, 1, 2, 3, 4)
	c.restart(t, replicas...)

	book.want(t, book.quote(t, members, "sudo sqsd members"), exitOK, m.Peers[3])
	book.want(t, "echo 3 | "+book.quote(t, members, "sudo sqsd members remove"), exitOK, "Type 3 to confirm")
	m.waitMembers(t, 1, 8, 1, 2, 4)
	app = c.nodes[3].as("app", "app", "", func(o *sqs.Options) { o.Region = "eu-west-1" })
	if got := bodies(receive(t, app, new("jobs"), 1)); got != "kept" {
		t.Errorf("received %q", got)
	}
}

func TestClusterOfTheReadmeServes(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	book := openRunbook(t, "../README.md").replacing(t, "bin/sqsd", "sqsd")
	for i := range 3 {
		book = book.replacing(t, fmt.Sprint("127.0.0.1:", 7001+i), m.Peers[i], fmt.Sprint("127.0.0.1:", 9324+i), m.Clients[i],
			fmt.Sprint(" node", i+1), " "+m.Dirs[i])
	}
	var last *process
	for id := 1; id <= 3; id++ {
		last = start(t, book.serverArgs(t, book.quote(t, "Run a cluster", "P=")+book.quote(t, "Run a cluster", fmt.Sprint("--id ", id)))...)
	}
	last.waitReady(t)
	send(t, last.client(), createQueue(t, last.client(), "jobs"), "hello")
}
