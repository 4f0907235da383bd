package main

import (
	"fmt"
	"os"
	"testing"
	"testing/fstest"
)

func TestFindSelectsTestsThatDependOnShort(t *testing.T) {
	module, dir := fstest.MapFS{}, t.TempDir()
	for name, text := range map[string]string{
		"go.mod":       "module m\ngo 1.24",
		"lib/lib.go":   `package lib; import "testing"; func Check() bool { return testing.Short() }`,
		"wrap/wrap.go": `package wrap; import "m/lib"; func Check() { lib.Check() }`,
		"a/a_test.go": `package a; import ("testing"; alias "m/wrap")
			type size struct{}
			func (*size) small() bool { return testing.Short() }
			var cases = []any{&size{}}
			func helper() { _ = cases }
			func TestFast(*testing.T) {}
			func TestDirect(*testing.T) { testing.Short() }
			func TestIndirect(*testing.T) { helper() }
			func FuzzLibrary(*testing.F) { alias.Check() }`,
		"b/b_test.go": `package b_test; import "testing"; func TestMain(*testing.M) { testing.Short() }; func TestAny(*testing.T) {}`,
		"c/c_test.go": `package c; import "testing"; func TestOther(*testing.T) {}`,
	} {
		module[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, module); err != nil {
		t.Fatal(err)
	}
	const want = "[m/a m/b] [FuzzLibrary TestDirect TestIndirect TestAny TestMain] <nil>"
	if got := fmt.Sprint(find(dir, "./...")); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
