package settings

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/access/iam"
	"sqsd/node/topology"
	"sqsd/wire"
)

// app returns a profile with built-in policies, and with a policy file for each "Effect Action".
func app(policies ...string) Profile {
	p := Profile{AccessKey: "app", Secret: "sesame", Rights: Rights{Name: "app"}}
	for _, name := range policies {
		policy := Policy{Name: name}
		if effect, action, ok := strings.Cut(name, " "); ok {
			policy = Policy{"app.json", fmt.Sprintf(`{"Statement": {"Effect": %q, "Action": "sqs:%s", "Resource": "*"}}`, effect, action)}
		}
		p.Policies = append(p.Policies, policy)
	}
	return p
}

func startWithFile(t *testing.T, nodes int, file ...Profile) *testCluster {
	c := startCluster(t, slices.Repeat([]Settings{right}, nodes)...)
	c.files = map[topology.NodeID][]Profile{}
	for _, id := range c.nodes {
		c.edit(id, file...)
	}
	return c
}

func (c *testCluster) edit(id topology.NodeID, file ...Profile) {
	c.files[id] = file
	c.up[id].Configure(func(own *Local) { own.SetProfiles(file) })
	c.run()
}

// describeGrant lists the name, the expiry year and the effects on a send, a receive and a purge.
func describeGrant(v *View) string {
	g, ok := v.Grants()["app"]
	switch {
	case v.CheckCurrent("app") != nil, !ok && v.CheckNotElsewhere("app") != nil:
		return "503"
	case !ok:
		return "unknown"
	case g.User.Admin:
		return "admin"
	}
	text := g.User.Name()
	if !g.Expires.IsZero() {
		text += g.Expires.Format(" 2006")
	}
	for _, action := range []string{"SendMessage", "ReceiveMessage", "PurgeQueue"} {
		found := g.User.Evaluate(&iam.Request{Permission: iam.Permission{Action: action, Name: "q"}, By: &wire.Access{}})
		text += []string{iam.ImplicitDeny: " -", iam.Allow: " allow", iam.Deny: " deny"}[found.Effect]
	}
	return text
}

// wantGrant checks some nodes, or all that are up.
func (c *testCluster) wantGrant(want string, only ...topology.NodeID) {
	c.t.Helper()
	for id, a := range c.up {
		if got := describeGrant(a.View()); got != want && (only == nil || slices.Contains(only, id)) {
			c.t.Errorf("node %d grants %q, want %q, with the files %v", id, got, want, c.files)
		}
	}
}

func expiring(p Profile, year int) Profile {
	p.Expires = time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
	return p
}

func TestAllNodesGrantTheMajoritysVersionThroughoutARollingEdit(t *testing.T) {
	renamed := app("producer")
	renamed.Name = "shop"
	versions := []struct {
		Profile
		want string
	}{
		{app("producer"), "app allow - -"}, {app("producer", "consumer"), "app allow allow -"}, {app("admin"), "admin"},
		{app("producer", "Allow PurgeQueue"), "app allow - allow"}, {app("producer", "Deny PurgeQueue"), "app allow - deny"},
		{renamed, "shop allow - -"}, {expiring(app("producer"), 2030), "app 2030 allow - -"}, {app("producer"), "app allow - -"},
	}
	for nodes := 3; nodes <= 5; nodes++ {
		c := startWithFile(t, nodes, versions[0].Profile)
		for i, next := range versions[1:] {
			want := versions[i].want
			for _, id := range c.nodes {
				if int(id) > nodes/2 {
					want = next.want
				}
				c.edit(id, next.Profile)
				c.wantGrant(want)
				c.restart(id, right)
				c.wantGrant(want)
			}
		}
	}
}

func TestStaleFileCannotUseAReplacedSecretOrToken(t *testing.T) {
	secret, token := app("admin"), app("admin")
	secret.Secret, token.SessionToken = "new", "new"
	for _, next := range []Profile{secret, token} {
		c := startWithFile(t, 3, app("admin"))
		c.edit(1, next)
		c.edit(2, next)
		c.wantGrant("503", 3)
	}
}

func TestOverlappingEditsGrantOnlyWhatAMajorityAllows(t *testing.T) {
	for want, versions := range map[string][3]Profile{
		"app allow - -":      {app("admin"), app("producer"), app("Allow SendMessage")},
		"app - allow -":      {app("consumer", "producer"), app("consumer", "Allow PurgeQueue"), app("consumer")},
		"app allow - deny":   {app("producer", "Deny Purge*"), app("admin"), app("producer", "Deny PurgeQueue")},
		"app 2030 allow - -": {app("producer"), expiring(app("producer"), 2031), expiring(app("producer"), 2030)},
	} {
		c := startWithFile(t, 3, versions[0])
		c.edit(1, versions[1])
		c.edit(2, versions[2])
		c.wantGrant(want)
		c.edit(1)
		c.edit(2)
		c.wantGrant("unknown")
	}
}

// respondAs changes the responses that node 1 gets, and hides the other nodes from the test.
func (c *testCluster) respondAs(response func(request Message) Message) {
	a := c.up[1]
	c.up = map[topology.NodeID]*Agreement{1: a}
	a.cfg.Nodes = func() (all, reached []topology.NodeID) { return c.nodes, c.nodes[1:] }
	a.cfg.Ask = func(to topology.NodeID, round uint64, m Message) {
		c.inFlight = append(c.inFlight, func() { a.Receive(to, round, response(m)) })
	}
}

func TestRecordKeepsRightsThatPeersDoNotSend(t *testing.T) {
	c := startWithFile(t, 3, app("producer"))
	vote := c.up[2].own.values()
	c.respondAs(func(m Message) Message { return Message{Record: m.Record, Vote: vote} })
	c.edit(1, app("admin"))
	c.wantGrant("app allow - -")
}

func TestStaleMinorityDoesNotAcceptARevokedKey(t *testing.T) {
	c := startWithFile(t, 5, app("admin"))
	delete(c.up, 4)
	delete(c.up, 5)
	for _, id := range c.nodes[:3] {
		c.edit(id)
	}
	clear(c.up)
	c.restart(4, right)
	c.restart(5, right)
	c.wantGrant("503")
	if err := c.up[4].AwaitCurrent(t.Context(), "SQSDUSER"); err != nil {
		t.Errorf("a cluster-wide user is rejected: %v", err)
	}
	c.restart(1, right)
	c.wantGrant("unknown")
}

func TestHalfOfTheNodesServeFileKeysAfterAColdStart(t *testing.T) {
	for nodes := 3; nodes <= 6; nodes++ {
		c := startWithFile(t, nodes, app("admin"))
		clear(c.up)
		for _, id := range c.nodes[:(nodes+1)/2] {
			c.restart(id, right)
		}
		c.wantGrant("admin")
	}
}

func TestOneCurrentPeerSufficesAfterARestart(t *testing.T) {
	c := startWithFile(t, 5, app("admin"))
	c.up = map[topology.NodeID]*Agreement{1: c.up[1]}
	c.restart(2, right)
	c.wantGrant("admin")
}

func TestFingerprintAndRightsKeepTheirEncoding(t *testing.T) {
	var l Local
	l.SetProfiles([]Profile{expiring(Profile{"K", "s", "t", Rights{Name: "n", Policies: []Policy{{"f", "{ }"}, {Name: "admin"}}}}, 1970)})
	id := fmt.Sprintf("K:%.16x", sha256.Sum256([]byte(`"n" "s" "t" 0 ["admin" "{}"]`)))
	if l.rights[id] != `{"name":"n","expires":"1970-01-01T00:00:00Z","policies":[{"name":"f","text":"{ }"},{"name":"admin"}]}` {
		t.Errorf("got %q", l.rights)
	}
}

func TestVoteHasNoSecretsAndNoOversizedRights(t *testing.T) {
	large := Profile{AccessKey: "large", Rights: Rights{Name: strings.Repeat("n", maxRightsBytes)}}
	m := startWithFile(t, 3, large, app("admin")).up[1].Respond(Message{})
	if text, err := json.Marshal(m); err != nil || len(m.Rights) != 1 || strings.Contains(string(text), "sesame") {
		t.Errorf("got %.2000s, %v", text, err)
	}
}
