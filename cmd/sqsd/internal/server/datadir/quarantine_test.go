package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/store"
)

// writeStores writes a log and a state store that both end at entry 1.
func writeStores(t *testing.T, dir string, segments bool) {
	options := pebbledisk.Options{Dir: filepath.Join(dir, logDir), MemTableBytes: 1 << 20}
	if !segments {
		old, err := pebbledisk.Open(options, pebbledisk.Log)
		must(t, err)
		must(t, old.Close())
	}
	log, err := pebbledisk.OpenLog(options)
	must(t, err)
	l, _, err := store.OpenLog(0, log, 0, codec.NewestFormat)
	must(t, err)
	var b disk.Batch
	l.Create(&b, []uint64{1})
	must(t, log.Apply(&b))
	must(t, log.Close())

	state, err := pebbledisk.Open(pebbledisk.Options{Dir: filepath.Join(dir, stateDir)}, pebbledisk.State)
	must(t, err)
	must(t, store.NewState(state, 0, 1).Commit(l.Meta().FirstApplied()))
	must(t, state.Commit(&disk.Batch{}))
	must(t, state.Close())
}

// An error would keep the quarantined data forever.
func TestQuarantineIsReadableWithAnyFileDamaged(t *testing.T) {
	for _, segments := range []bool{false, true} {
		intact, d := t.TempDir(), openDir(t)
		writeStores(t, intact, segments)
		files, _ := filepath.Glob(filepath.Join(intact, "*", "*"))
		for _, file := range append(files, filepath.Join(intact, logDir), filepath.Join(intact, stateDir)) {
			data, _ := os.ReadFile(file)
			name, _ := filepath.Rel(intact, file)
			for how, content := range map[string][]byte{"deleted": nil, "truncated": data[:len(data)/2], "zeroed": make([]byte, len(data))} {
				must(t, os.CopyFS(d.quarantineDir(), os.DirFS(intact)))
				path := filepath.Join(d.quarantineDir(), name)
				if must(t, os.RemoveAll(path)); len(content) > 0 {
					must(t, os.WriteFile(path, content, 0o600))
				}
				var l store.Lineage
				err := d.ReadQuarantine(func(log, state disk.Reader) (err error) {
					l, err = store.ReadLineage(log, state, 0, codec.NewestFormat, true)
					return err
				})
				if err != nil || l.Index != 1 {
					t.Errorf("%s %s: read up to entry %d, error %v", name, how, l.Index, err)
				}
				must(t, d.DropQuarantine())
			}
		}
	}
}

// The quarantine is deleted as soon as the cluster has its messages, which says nothing about an operator's files.
func TestRejoinQuarantinesOnlyTheFilesOfTheNode(t *testing.T) {
	d := openDir(t)
	must(t, d.Claim(Claim{Shards: 1}))
	own := []string{"log", "state", "state.partial", "state.new", "key-uses.json", "last-backup", "last-repair"}
	foreign := []string{"backups", "encryption.keys", "saved-1.jsonl"}
	for _, name := range slices.Concat(own, foreign) {
		must(t, os.WriteFile(filepath.Join(d.path, name), nil, 0o600))
	}

	must(t, d.StageMetadata(d.Metadata))
	must(t, d.CommitMetadata())
	must(t, d.DropQuarantine())

	for _, name := range slices.Concat(own, foreign) {
		if _, err := os.Stat(filepath.Join(d.path, name)); (err == nil) != slices.Contains(foreign, name) {
			t.Errorf("%s exists after a rejoin: %t", name, err == nil)
		}
	}
}
