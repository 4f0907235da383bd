package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/admincmd"
	"sqsd/cmd/sqsd/internal/server/auth/users"
)

func TestFailedChangeReportsWhetherItMayHaveTakenEffect(t *testing.T) {
	for _, c := range []struct {
		name   string
		answer http.HandlerFunc
		open   bool
	}{
		{"refused", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no", http.StatusBadRequest) }, false},
		{"not settled in time", func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "no answer.", http.StatusServiceUnavailable)
		}, true},
		{"the node has ended", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			node := httptest.NewServer(c.answer)
			defer node.Close()
			for command, shown := range map[string]string{
				"shards 2": "check with sqsd shards", "user add shop": "check with sqsd user list", "members drain 2": "retry the command",
			} {
				root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
				root.AddCommand(admincmd.Commands(node.Listener.Addr().String())...)
				root.SetArgs(append(strings.Fields(command), "--admin", node.URL))
				root.SetOut(io.Discard)
				err := root.Execute()
				if err == nil || strings.Contains(err.Error(), "may still take effect: "+shown) != c.open {
					t.Errorf("sqsd %s: %v", command, err)
				}
			}
		})
	}
}

func TestAdminCommandsNameTheFormThatWorks(t *testing.T) {
	node := httptest.NewTLSServer(http.NotFoundHandler())
	defer node.Close()
	for command, want := range map[string]string{"status": "use --admin " + node.URL, "shards list": "use --list"} {
		var out strings.Builder
		code := Run(t.Context(), append(strings.Fields(command), "--admin", node.Listener.Addr().String()), &out, &out)
		if code == 0 || !strings.Contains(out.String(), want) {
			t.Errorf("sqsd %s: exit code %d, want %q in: %s", command, code, want, &out)
		}
	}
}

const usEast = `{"account": "000000000000", "region": "us-east-1"}`

func TestUserImportChangesNothingUnlessTheClusterHasOneNamespace(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users.json")
	if err := os.WriteFile(file, []byte(`{"users": [{"name": "shop"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, namespaces := range []string{"", usEast + `, {"account": "000000000000", "region": "eu-west-1"}`} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				t.Errorf("[%s]: got %s %s", namespaces, r.Method, r.URL)
			}
			io.WriteString(w, `{"namespaces": [`+namespaces+`]}`)
		}))

		var out strings.Builder
		code := Run(t.Context(), []string{"user", "import", file, "--admin", node.URL}, &out, &out)
		node.Close()
		if code == 0 || !strings.Contains(out.String(), "account and region") {
			t.Errorf("[%s]: exit code %d: %s", namespaces, code, &out)
		}
	}
}

func TestUserImportContinuesWhileAShardIsUnreachable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users.json")
	const export = `{"users": [{"name": "shop"}], "quotas": [{"prefix": "shop-", "maxQueues": 5}], "issuers": [{"name": "cluster"}]}`
	if err := os.WriteFile(file, []byte(export), 0o600); err != nil {
		t.Fatal(err)
	}

	var changes []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var c users.Change
		if json.UnmarshalRead(r.Body, &c) == nil {
			changes = append(changes, c.Do)
		}
		io.WriteString(w, `{"behind": [3], "namespaces": [`+usEast+`]}`)
	}))

	var out strings.Builder
	code := Run(t.Context(), []string{"user", "import", file, "--admin", node.URL}, &out, &out)
	node.Close()
	if code == 0 || !slices.Equal(changes, []string{"ImportUsers", "ImportQuotas", "ImportRoles"}) {
		t.Errorf("exit code %d after the changes %v: %s", code, changes, &out)
	}
}

func TestUserImportLeavesOutNewEntriesWhoseDenyWouldNotMatch(t *testing.T) {
	const namespace = `"namespace": {"account": "000000000000", "region": "eu-west-1"},`
	for _, c := range []struct {
		namespace, region, name string
		isLeftOut               bool
	}{
		{namespace, "eu-*", "shop", true},
		{namespace, "eu-*", "existing", false},
		{namespace, "eu-west-1", "shop", false},
		{namespace, "ap-south-1", "shop", false}, // it never matched
		{"", "eu-west-1", "shop", true},          // a file of 0.8.0
		{"", "us-east-1", "shop", false},
	} {
		deny := `{"Statement":{"Effect":"Deny","Action":"sqs:*","Resource":"arn:aws:sqs:` + c.region + `:000000000000:payroll"}}`
		policies, _ := json.Marshal([]users.Policy{{Name: "no-payroll", Text: deny}})
		entries := func(name string) string {
			return fmt.Sprintf(`"users": [{"name": %q, "policies": %s}], "roles": [{"name": %[1]q, "policies": %[2]s}]`, name, policies)
		}
		file := filepath.Join(t.TempDir(), "users.json")
		if err := os.WriteFile(file, []byte("{"+c.namespace+entries(c.name)+"}"), 0o600); err != nil {
			t.Fatal(err)
		}

		sent := 0
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var change users.Change
			if json.UnmarshalRead(r.Body, &change) == nil {
				sent += len(change.Users) + len(change.Roles)
			}
			if r.URL.Path == "/status" {
				io.WriteString(w, `{"namespaces": [`+usEast+`]}`)
				return
			}
			io.WriteString(w, "{"+entries("existing")+"}") // without a namespace, as in 0.8.0
		}))

		var out strings.Builder
		code := Run(t.Context(), []string{"user", "import", file, "--admin", node.URL}, &out, &out)
		node.Close()
		if (code != 0) != c.isLeftOut || sent != map[bool]int{false: 2}[c.isLeftOut] {
			t.Errorf("%+v: exit code %d after sending %d entries: %s", c, code, sent, &out)
		}
		if c.isLeftOut && !strings.HasSuffix(out.String(), "correct it in the file\n") {
			t.Errorf("%+v: wrong remedy: %s", c, &out)
		}
	}
}
