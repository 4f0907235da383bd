package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"sqsd/node/daemon"
	"sqsd/node/topology"

	"sqsd/cmd/internal/system"
	"sqsd/node/topology/cluster"
)

func TestNewDataDirectoryIsPrivate(t *testing.T) {
	if !system.HasFileModes {
		t.Skip("this system has no file modes")
	}
	parent := t.TempDir()
	there := filepath.Join(parent, "there")
	must(t, os.Mkdir(there, 0o750))
	for dir, want := range map[string]os.FileMode{filepath.Join(parent, "new", "data"): 0o700, there: 0o750} {
		d, err := Open(dir)
		must(t, err)
		must(t, d.Close())
		info, err := os.Stat(dir)
		must(t, err)
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has mode %o, want %o", dir, got, want)
		}
	}
}

func TestSecretFileIsPrivateDespiteExistingFile(t *testing.T) {
	if !system.HasFileModes {
		t.Skip("this system has no file modes")
	}
	name := filepath.Join(t.TempDir(), "users.json")
	must(t, os.WriteFile(name+".new", []byte("of a command that broke off"), 0o644))
	must(t, WriteFile(name, 0o600, Bytes([]byte("secret"))))
	info, err := os.Stat(name)
	must(t, err)
	if info.Mode().Perm() != 0o600 {
		t.Errorf("the file has mode %v", info.Mode())
	}
}

// A server may be killed at any moment while it replaces the metadata.
func TestUnusableDataIsQuarantinedCompletely(t *testing.T) {
	alone := Claim{Address: "c:1"}
	joined := daemon.Metadata{Node: 4, Shards: 8, Cluster: cluster.New(somePeers, 8), FormerIDs: []topology.NodeID{3}}
	for moved := range 4 { // files moved before the server is killed
		path := t.TempDir()
		d, err := Open(path)
		must(t, err)
		must(t, d.Claim(Claim{Node: 3, Peers: somePeers, Address: "c:1"}))
		for _, store := range []string{"log", "state"} {
			must(t, os.Mkdir(filepath.Join(path, store), 0o700))
		}
		must(t, d.StageMetadata(joined))
		if moved > 0 {
			must(t, os.Mkdir(d.quarantineDir(), 0o700))
		}
		for _, name := range []string{"log", metadataName, "state"}[:moved] {
			must(t, os.Rename(filepath.Join(path, name), filepath.Join(d.quarantineDir(), name)))
		}
		must(t, d.Close())

		d, err = Open(path)
		must(t, err)
		must(t, d.Claim(alone))
		must(t, d.Claim(Claim{Node: 3, Address: "c:1"})) // the settings may be unchanged
		if d.Node != 4 {
			t.Errorf("it is the directory of node %d", d.Node)
		}
		for _, name := range []string{"log", metadataName, "state"} {
			if _, err := os.Stat(filepath.Join(d.quarantineDir(), name)); err != nil {
				t.Error(err)
			}
		}
		must(t, d.DropQuarantine())
		must(t, d.Close())
	}
}

func openDir(t *testing.T) *Dir {
	t.Helper()
	d, err := Open(t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, d.Close()) })
	return d
}

func TestQuarantineSurvivesLaterRejoins(t *testing.T) {
	d := openDir(t)
	for _, data := range []string{"first", "second", "third"} {
		must(t, os.WriteFile(filepath.Join(d.path, "log"), []byte(data), 0o600))
		must(t, d.StageMetadata(Metadata{}))
		must(t, d.CommitMetadata())
	}
	must(t, d.DropQuarantine())
	latest, all := d.Quarantines()
	var got []string
	for _, path := range all {
		data, err := os.ReadFile(filepath.Join(path, "log"))
		must(t, err)
		got = append(got, filepath.Base(path)+": "+string(data))
	}
	if want := []string{"set-aside.1: first", "set-aside.2: second"}; latest != "" || !slices.Equal(got, want) {
		t.Errorf("latest is %q, all are %q, want only %q", latest, got, want)
	}
}

func TestQuarantineAbsentOnNewNode(t *testing.T) {
	d := openDir(t)
	must(t, d.StageMetadata(Metadata{}))
	must(t, d.CommitMetadata())
	if _, all := d.Quarantines(); len(all) > 0 {
		t.Errorf("a new node has quarantined %q", all)
	}
}

func TestKeepDivergedNeverOverwrites(t *testing.T) {
	d := openDir(t)
	for _, data := range []string{"with messages", "queues only"} {
		must(t, d.KeepDiverged(1, 7, Bytes([]byte(data))))
	}
	got, err := os.ReadFile(filepath.Join(d.path, "diverged-shard-1-entry-7.jsonl"))
	if kept := d.Kept(false); string(got) != "with messages" || len(kept) != 2 {
		t.Errorf("the first file has %q (%v), and the directory keeps %q", got, err, kept)
	}
}

func TestSystemFilesAreLeftAlone(t *testing.T) {
	d, err := Open(t.TempDir())
	must(t, err)
	defer d.Close()
	names := []string{
		".DS_Store", "._LOCK", ".fseventsd", ".Trash-1000", ".snapshot", ".zfs", ".nfs0001", ".gitkeep", ".bashrc",
		"lost+found", "Thumbs.db", "Desktop.ini", "$RECYCLE.BIN", "System Volume Information", "@eaDir",
	}
	for _, name := range names {
		must(t, os.WriteFile(filepath.Join(d.path, name), nil, 0o600))
	}
	must(t, d.Claim(Claim{Shards: 1}))
	must(t, d.StageMetadata(d.Metadata))
	must(t, d.CommitMetadata())
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(d.path, name)); err != nil {
			t.Errorf("after a rejoin: %v", err)
		}
	}
}
