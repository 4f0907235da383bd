package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/admincmd"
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
