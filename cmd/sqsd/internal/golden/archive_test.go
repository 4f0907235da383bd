package golden

import (
	"archive/tar"
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"

	"sqsd/jepsen/harness"
)

// The parts of a set. Each is a directory with a ledger and the files below.
const (
	singlePart  = "single"
	clusterPart = "cluster"
	backupPart  = "backup"
)

const (
	ledgerFile      = "ledger.json"
	keysFile        = "encryption.keys"
	credentialsFile = "credentials"
	// Only in backupPart:
	backupFile = "backup.jsonl"
	usersFile  = "users.json"
	repository = "repository"
)

func setFile(r harness.Release) string { return filepath.Join("testdata", r.Version+".tar.zst") }

// pack archives a directory, without owners and times.
func pack(t *testing.T, dir, file string) {
	var packed bytes.Buffer
	compressor, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(32<<20))
	must(t, err)
	archive := tar.NewWriter(compressor)

	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || entry.Name() == "ballast" { // which only reserves space
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		must(t, archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(content))}))
		_, err = archive.Write(content)
		return err
	}))

	must(t, archive.Close())
	must(t, compressor.Close())
	must(t, os.WriteFile(file, packed.Bytes(), 0o644))
}

// unpack returns a new directory with one part of a release's set.
func unpack(t *testing.T, r harness.Release, part string) string {
	packed, err := os.ReadFile(setFile(r))
	must(t, err)
	decompressor, err := zstd.NewReader(bytes.NewReader(packed))
	must(t, err)
	defer decompressor.Close()

	dir := shortDir(t)
	for archive := tar.NewReader(decompressor); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return dir
		}
		must(t, err)

		if name, err := filepath.Rel(part, header.Name); err == nil && filepath.IsLocal(name) {
			content, err := io.ReadAll(archive)
			must(t, err)
			writeFile(t, filepath.Join(dir, name), content)
		}
	}
}

func writeFile(t *testing.T, name string, content []byte) {
	must(t, os.MkdirAll(filepath.Dir(name), 0o700))
	must(t, os.WriteFile(name, content, 0o600))
}

// shortDir is t.TempDir with a path that leaves room for the name of a socket.
func shortDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "golden")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
