package e2e

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestMetadataIsRestoredFromTheLog(t *testing.T) {
	p := start(t, "--data-dir", shortDir(t), "--shards", "2")
	send(t, p.client(), createQueue(t, p.client(), "jobs"), "kept")
	waitSegments(t, p.dir)
	p.stop(t)
	intact := readFileTree(t, p.dir)
	for _, c := range []struct {
		name, file string
		content    []byte
	}{
		{"missing", metadataName, nil},
		{"flipped", metadataName, bytes.Replace(intact[metadataName], []byte(`"shards": 2`), []byte(`"shards": 3`), 1)},
		{"recreated wrongly", metadataName, []byte(`{"format":1,"node":1,"shards":8,"founders":[1]}`)},
		{"corrupt staged metadata", "next.json", []byte("{")},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := shortDir(t)
			intact.write(t, dir)
			fileTree{c.file: nil}.write(t, dir)
			change(t, filepath.Join(dir, c.file), func([]byte) []byte { return c.content })
			said, _ := runCLI(t, "check", dir)
			wantParts(t, said, c.file, "it repairs the node metadata", "the data is corrupt")
			p := start(t, "--data-dir", dir)
			p.waitLog(t, c.file)
			wantCounters(t, p.client(), new("jobs"), 1, 0)
			p.stop(t)
			if said, code := runCLI(t, "check", dir); code != exitOK {
				t.Errorf("after a start, sqsd check says: %s", said)
			}
		})
	}
}

func TestServerStopsWhenItsFilesAreLost(t *testing.T) {
	skipIfShort(t)
	replace := func(name string) error {
		return errors.Join(os.Rename(name, name+".old"), os.CopyFS(name, os.DirFS(name+".old")))
	}
	for _, c := range []struct {
		name, pattern string
		damage        func(name string) error
		says          string
	}{
		{"directory deleted", ".", os.RemoveAll, "no longer exists"},
		{"log deleted", "log", os.RemoveAll, "no longer exists"},
		{"state deleted", "state", os.RemoveAll, "no longer exists"},
		{"log replaced", "log", replace, "log/"},
		{"segment deleted", "log/*.seg", os.Remove, ".seg no longer exists"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			server := startChild(t, "--data-dir", shortDir(t), "--shards", "1")
			waitSegments(t, server.dir)
			names, err := filepath.Glob(filepath.Join(server.dir, c.pattern))
			must(t, err)
			if err := c.damage(slices.Max(names)); err != nil {
				t.Log(err) // the server may be creating a file, and partial damage must stop it too
			}
			if state := server.end(t); state.ExitCode() != exitFailed {
				t.Errorf("the server ended with %v", state)
			}
			wantParts(t, server.stderr.String(), "writes are no longer durable", c.says, "sqsd check")
		})
	}
}
