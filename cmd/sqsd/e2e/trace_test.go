package e2e

import (
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/cli"
)

func TestTraceReportsRequestLatencyByStage(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	url := createQueue(t, p.client(), "jobs")
	traced := make(chan string)
	go func() {
		var out strings.Builder
		cli.Run(t.Context(), []string{"trace", "--for", "500ms", "--sample", "2", "--admin", p.admin(t).endpoint}, &out, &out)
		traced <- out.String()
	}()
	for {
		send(t, p.client(), url, "m")
		select {
		case said := <-traced:
			if !strings.Contains(said, "SendMessage ") || !strings.Contains(said, "  commit and apply ") {
				t.Error(said)
			}
			return
		default:
		}
	}
}
