package doctor

import (
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/node/queue"
	"sqsd/node/settings"
)

func TestMismatchIsReportedOncePerNode(t *testing.T) {
	for flag, c := range map[string]struct {
		cluster settings.Settings
		differ  func(*admin.Report)
	}{
		"--account":         {settings.Settings{Account: europe.Account}, func(r *admin.Report) { r.Namespace.Account = "111111111111" }},
		"--region":          {settings.Settings{Region: europe.Region}, func(r *admin.Report) { r.Namespace = america }},
		"--access":          {settings.Settings{Access: settings.Enforced}, func(r *admin.Report) { r.Access, r.Signed = auth.Off, false }},
		"--encryption-keys": {settings.Settings{ActiveKey: "k1"}, func(r *admin.Report) { r.EncryptionKeys = "" }},
	} {
		f := well()
		f.Namespaces = []queue.Namespace{europe}
		c.differ(f.Nodes[2].Report)
		f.Nodes[2].Report.Mismatches = (&settings.View{Settings: c.cluster}).Mismatches()
		if found := Examine(f); len(found) != 1 || !strings.HasPrefix(found[0].Where[0], "node 3: "+flag) {
			t.Errorf("%s: found %v", flag, found)
		}
		c.differ(f.Nodes[1].Report) // which has not noticed its mismatch
		if found := Examine(f); len(found) != 2 || strings.Contains(strings.Join(found[1].Where, " "), "node 3") {
			t.Errorf("%s, with a second node: found %v", flag, found)
		}
	}
}

func TestCredentialsMismatchAcrossNodesYieldsNotice(t *testing.T) {
	f := well()
	f.Nodes[2].Report.Profiles = []string{"shop"}
	f.Nodes[0].Report.Profiles, f.Nodes[1].Report.Profiles = []string{"mine", "shop"}, []string{"shop"}
	if found := Examine(f); len(found) != 1 || !found[0].Notice || strings.Join(found[0].Where, ";") != "mine: only on node 1" {
		t.Errorf("found %v", found)
	}
}
