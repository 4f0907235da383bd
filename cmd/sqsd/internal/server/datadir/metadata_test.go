package datadir

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"sqsd/node/daemon"
	"sqsd/node/topology"

	"sqsd/node/peers"
	"sqsd/node/topology/cluster"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

// somePeers are the bootstrap members in these tests.
var somePeers = cluster.Peers{1: "a.example.org:9325", 2: "b.example.org:9325", 3: "c.example.org:9325"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMetadataFormatIsFixed(t *testing.T) {
	joined := daemon.Metadata{Node: 5, Shards: 16, Cluster: cluster.New(somePeers, 16), Peers: somePeers, FormerIDs: []topology.NodeID{3, 4},
		Predecessors:   []topology.NodeID{3},
		KeepQuarantine: true}
	for name, c := range map[string]Claim{
		"marker-alone.json":       {},
		"marker-cluster.json":     {Node: 2, Shards: 16, Peers: somePeers, Address: somePeers[2]},
		"marker-provisional.json": {Node: 2, Shards: 16, Peers: somePeers, Address: somePeers[2]},
		"marker-existing.json":    {Node: 2, Shards: 16, Peers: somePeers, Address: somePeers[2]},
		"marker-joined.json":      {Node: 3, Address: somePeers[3]},
	} {
		dir := t.TempDir()
		d, err := Open(dir)
		must(t, err)
		if err = d.Claim(c); errors.Is(err, daemon.ErrNew) {
			must(t, errors.Join(d.StageMetadata(joined), d.Close()))
			d, err = Open(dir)
			must(t, err)
			err = d.Claim(c)
		}
		switch name {
		case "marker-alone.json": // as releases up to 0.8.0 create it
			d.Server = cluster.ID{}
			must(t, d.UpdateMetadata(d.Metadata))
		case "marker-cluster.json":
			d.Provisional = false
			must(t, d.UpdateMetadata(d.Metadata))
		case "marker-existing.json":
			d.Existing = &peers.Existing{Cluster: cluster.ID{1}, Addresses: []string{"d.example.org:9325"}}
			must(t, d.UpdateMetadata(d.Metadata))
		}
		must(t, errors.Join(err, d.Close()))
		got, err := os.ReadFile(filepath.Join(dir, metadataName))
		must(t, err)
		golden := filepath.Join("testdata", "checksum", name)
		if *rewrite {
			must(t, os.WriteFile(golden, got, 0o644))
		}
		want, err := os.ReadFile(golden)
		must(t, err)
		if string(got) != string(want) {
			t.Errorf("%s: the metadata is now\n%s\nwant\n%s", name, got, want)
		}
		released, err := os.ReadFile(filepath.Join("testdata", name)) // as releases up to 0.4.0 write it
		must(t, err)
		for _, data := range [][]byte{want, released} {
			if m, err := daemon.DecodeMetadata(data); err != nil || !reflect.DeepEqual(m, d.Metadata) {
				t.Errorf("%s is read as %+v, %v; want %+v", name, m, err, d.Metadata)
			}
		}
	}
}

func TestMetadataWithAServerIDIsFixed(t *testing.T) {
	want, err := os.ReadFile(filepath.Join("testdata", "checksum", "marker-server.json"))
	must(t, err)
	m, err := daemon.DecodeMetadata(want)
	if err != nil || m.Server != (cluster.ID{0x22, 0x04, 0x93, 0xb4}) || string(m.Encode()) != string(want) {
		t.Errorf("the metadata is read as %+v, %v, and written as\n%s", m, err, m.Encode())
	}
}

func TestBadMetadataIsRejected(t *testing.T) {
	for _, c := range []struct{ name, metadata, says string }{
		{"no JSON", `{`, "is corrupt"},
		{"newer", `{"format":3,"node":1,"shards":8}`, "has format 3, but this sqsd supports formats up to 2"},
		{"no node", `{"format":1,"shards":8,"founders":[1]}`, "is corrupt"},
		{"too many shards", `{"format":1,"node":1,"shards":257,"founders":[1]}`, "is corrupt"},
		{"another's", `{"format":1,"node":1,"shards":8,"founders":[2]}`, "is corrupt"},
		{"neither founder nor joined", `{"format":1,"node":1,"shards":8}`, "is corrupt"},
		{"cluster misspelt", `{"format":1,"node":1,"shards":9,"cluster":"9"}`, "invalid cluster ID"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if m, err := daemon.DecodeMetadata([]byte(c.metadata)); err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("read as %+v, %v; want an error that says %q", m, err, c.says)
			}
		})
	}
}

func FuzzParseMetadata(f *testing.F) {
	f.Add([]byte(`{"format":1,"node":1,"shards":8,"founders":[1]}`))
	f.Add([]byte(`{"format":"1"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := daemon.DecodeMetadata(data)
		if err != nil {
			return
		}
		if m.Node == 0 || m.Shards < 1 || m.Shards > cluster.MaxShards {
			t.Errorf("%q was accepted as %+v", data, m)
		}
	})
}

func TestUpdateMetadataKeepsSegmentsFormat(t *testing.T) {
	d, err := Open(t.TempDir())
	must(t, err)
	defer d.Close()
	must(t, d.Claim(Claim{}))
	must(t, d.AllowSegments())
	must(t, d.UpdateMetadata(d.Metadata))
	if must(t, d.Claim(Claim{})); d.Format != daemon.SegmentsMetadataFormat {
		t.Errorf("the metadata has format %d", d.Format)
	}
}
