package backup

import (
	"bytes"
	"strings"
	"testing"
)

func TestImportRejectsAlteredBackup(t *testing.T) {
	for want, verifies := range map[string]bool{"is corrupt": false, "has changed since it was verified": true} {
		c := linkedShards(t)
		file, selection := c.backup(Options{}, 0, 1), Selection{Shards: second}
		if c.lose(1); verifies {
			selection.Verified = c.restore(file, Selection{Shards: second, DryRun: true}).Checksum
		}
		altered := bytes.Replace(file, []byte(`"id":"`), []byte(`"id":"0`), 1)
		_, err := Restore(t.Context(), c.cluster(), selection, bytes.NewReader(altered))
		if err == nil || !strings.Contains(err.Error(), want) || !c.machines[1].AwaitsImport() {
			t.Errorf("got %v, want %q and a waiting shard", err, want)
		}
		if c.restore(file, selection); c.machines[1].AwaitsImport() {
			t.Error("the intact backup did not resume the shard")
		}
	}
}
