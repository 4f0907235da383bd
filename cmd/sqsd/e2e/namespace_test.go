package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/cli"
)

func TestRegionMismatchIsReportedAndBackupUsesClusterRegion(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 1, "--region", "eu-west-1")
	nodes[2].wantStop(t)
	odd := startChild(t, m.BootstrapArgs(3, 3, "--region", "us-east-1")...)
	odd.waitLog(t, "--region is us-east-1, but the cluster uses eu-west-1")
	odd.waitReady(t)

	eventually(t, func() bool {
		var out strings.Builder
		code := cli.Run(t.Context(), []string{"doctor", "--data-dir", m.Dirs[0]}, &out, &out)
		return code != exitOK && strings.Contains(out.String(), "node 3: --region is us-east-1, but the cluster uses eu-west-1")
	})

	file := filepath.Join(t.TempDir(), "backup")
	wantRegion := func(command string) {
		data, err := os.ReadFile(file)
		must(t, err)
		if !strings.Contains(string(data), `"region":"eu-west-1"`) {
			t.Errorf("sqsd %s wrote %q, want the cluster's region", command, data)
		}
		must(t, os.Remove(file))
	}
	runCurrent(t, "backup", "--data-dir", m.Dirs[2], file)
	wantRegion("backup")
	odd.wantStop(t)
	runCurrent(t, "export", m.Dirs[2], file)
	wantRegion("export")
}
