package admincmd

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/node/backup"
	"sqsd/node/topology"
)

func TestInterruptedRequestReportsInterruption(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { interrupt(); <-r.Context().Done() }))
	defer server.Close()
	c := adminclient.Client{URL: server.URL, Target: &adminclient.Target{}}
	for _, want := range []string{"interrupted; the change may still take effect: retry", "interrupted"} { // the second is never sent
		if _, err := c.Change(ctx, restoreRoute, nil, "retry"); err == nil || err.Error() != want {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestImportSuggestsAgainFlagOnlyIfUnsetAndNotResuming(t *testing.T) {
	for _, again := range []string{"", "label"} {
		for _, resumed := range [][]topology.ShardID{nil, {3}} {
			i := importCommand{choice: backup.Selection{Again: again}}
			got := i.againAdvice(&backup.Restored{Resumed: resumed})
			if strings.Contains(got, "use --again") != (again == "" && resumed == nil) {
				t.Errorf("--again=%s, resuming %v: got %q", again, resumed, got)
			}
		}
	}
}

func TestImportSuggestsQueueFlagOnlyIfUnset(t *testing.T) {
	for _, queues := range [][]string{nil, {"jobs"}} {
		i := importCommand{cmd: &cobra.Command{}, choice: backup.Selection{Queues: queues}}
		i.cmd.SetErr(io.Discard)
		err := i.review(&backup.Restored{Problems: []string{"duplicates"}})
		if err == nil || strings.Contains(err.Error(), "--queue") != (queues == nil) {
			t.Errorf("--queue %v: got %v", queues, err)
		}
	}
}
