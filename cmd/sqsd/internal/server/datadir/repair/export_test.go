package repair

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/store"
)

func TestExportReportsCorruptSegment(t *testing.T) {
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	path := t.TempDir()
	dir, err := datadir.Open(path)
	check(err)
	check(dir.Claim(datadir.Claim{Shards: 1}), dir.Close())
	db, err := pebbledisk.OpenLog(pebbledisk.Options{Dir: filepath.Join(path, logDir)})
	check(err)
	log, _, err := store.OpenLog(0, db, 0, codec.NewestFormat)
	check(err)
	var first, last disk.Batch
	log.Create(&first, []uint64{1})
	last.Set([]byte("key"), []byte("acknowledged"))
	synced := make(chan error, 1)
	db.Sync(&first, func(err error) { synced <- err }) // so that the batches do not share a frame
	check(<-synced, db.Apply(&last), db.Close())

	wantReports := func(n int) {
		t.Helper()
		if got, err := Export([]string{path}, "000000000000", "us-east-1", io.Discard); err != nil || len(got.Corruption) != n {
			t.Errorf("Export = %+v, %v; want %d reports of corruption", got, err, n)
		}
	}
	wantReports(0)
	segments, err := filepath.Glob(filepath.Join(path, logDir, "*.seg"))
	check(err)
	data, err := os.ReadFile(segments[0])
	check(err)
	data[bytes.Index(data, []byte("acknowledged"))] ^= 1
	check(os.WriteFile(segments[0], data, 0o600))
	wantReports(1)
}
