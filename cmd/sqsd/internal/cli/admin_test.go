package cli

import (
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
		io.WriteString(w, `{"behind": [3]}`)
	}))

	var out strings.Builder
	code := Run(t.Context(), []string{"user", "import", file, "--admin", node.URL}, &out, &out)
	node.Close()
	if code == 0 || !slices.Equal(changes, []string{"ImportUsers", "ImportQuotas", "ImportRoles"}) {
		t.Errorf("exit code %d after the changes %v: %s", code, changes, &out)
	}
}
