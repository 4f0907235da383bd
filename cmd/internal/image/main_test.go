package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func repositoryStage(t *testing.T) *stage {
	t.Helper()
	text, err := os.ReadFile("../../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	s, err := parseLastStage(string(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestImageHasItsDocumentedConfiguration(t *testing.T) {
	const want = `{"User":"65532:65532","Env":["SQSD_DATA_DIR=/data","SQSD_LISTEN=0.0.0.0:9324"],"Entrypoint":["/sqsd"],` +
		`"Cmd":["--admin-listen","0.0.0.0:9320"],"Volumes":{"/data":{}},"ExposedPorts":{"9320/tcp":{},"9324/tcp":{}},` +
		`"Healthcheck":{"Test":["CMD","/sqsd","health"],"StartPeriod":30000000000}}`
	if got, err := json.Marshal(repositoryStage(t).config); string(got) != want {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestImageUserHasAccessDespiteStrictUmask(t *testing.T) {
	layer, err := repositoryStage(t).layer(fstest.MapFS{
		"arm64/sqsd":                 {Mode: 0o700},
		"arm64/LICENSE":              {Mode: 0o600},
		"arm64/THIRD_PARTY_LICENSES": {Mode: 0o600},
		"arm64/data":                 {Mode: 0o700 | fs.ModeDir},
	}, "arm64")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	r := tar.NewReader(bytes.NewReader(layer))
	for h, err := r.Next(); err == nil; h, err = r.Next() {
		got = append(got, fmt.Sprintf("%s %o %d:%d", h.Name, h.Mode, h.Uid, h.Gid))
	}
	want := []string{"sqsd 755 0:0", "LICENSE 644 0:0", "THIRD_PARTY_LICENSES 644 0:0", "data/ 755 65532:65532"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// archiveFiles builds an image for two architectures, and returns the files of its archive.
func archiveFiles(t *testing.T) map[string]string {
	var out bytes.Buffer
	binaries := fstest.MapFS{"amd64/sqsd": {Data: []byte("a")}, "arm64/sqsd": {Data: []byte("b")}}
	if err := build(&out, "FROM scratch\nCOPY --from=build /out/sqsd /", "1.2.3", binaries); err != nil {
		t.Fatal(err)
	}
	files, r := map[string]string{}, tar.NewReader(&out)
	for h, err := r.Next(); err == nil; h, err = r.Next() {
		content, _ := io.ReadAll(r)
		files[h.Name] = string(content)
	}
	return files
}

func TestIndexNamesADockerImage(t *testing.T) {
	index := archiveFiles(t)["index.json"]
	for _, want := range []string{`"io.containerd.image.name":"docker.io/library/sqsd:1.2.3"`, "vnd.docker.distribution.manifest.list"} {
		if !strings.Contains(index, want) {
			t.Errorf("%s lacks %s", index, want)
		}
	}
}

func TestClassicManifestNamesEachArchitecture(t *testing.T) {
	files := archiveFiles(t)
	var entries []struct {
		Config           string
		RepoTags, Layers []string
	}
	if err := json.Unmarshal([]byte(files["manifest.json"]), &entries); err != nil || len(entries) != 2 {
		t.Fatalf("got %v, %v", entries, err)
	}
	for i, want := range []struct{ name, arch string }{{"sqsd:1.2.3", "amd64"}, {"sqsd:1.2.3-arm64", "arm64"}} {
		if e := entries[i]; e.RepoTags[0] != want.name || !strings.Contains(files[e.Config], want.arch) || files[e.Layers[0]] == "" {
			t.Errorf("got %+v, want %+v with its configuration and layer", e, want)
		}
	}
}

func TestUnsupportedSyntaxIsRejected(t *testing.T) {
	for _, line := range []string{"RUN true", "FROM alpine", `ENV A="b c"`, "ENV A=$B", "CMD sqsd", `CMD ["a", \`, "EXPOSE 53/udp"} {
		if _, err := parseLastStage("FROM scratch\n" + line); err == nil {
			t.Errorf("%s was accepted", line)
		}
	}
}
