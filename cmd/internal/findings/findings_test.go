package findings

import (
	"bytes"
	_ "embed"
	"math"
	"reflect"
	"strings"
	"testing"
)

//go:embed testdata/version-1.json
var golden string

func TestGoldenFile(t *testing.T) {
	want := List{
		{"minor", "One request is 200 ms late.", "node … is late", "8a57367c76d1df058ca5d2831f33e2ab94ffa080", 7,
			[]string{"go run ./cmd/sqssim replay --seed 7 --profile moves"}},
		{State: untriaged, Cause: "hung", Commit: "unknown", Seed: math.MaxUint64, Commands: []string{}},
	}
	if got, err := parse([]byte(golden)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %#v, %v", got, err)
	}
	if got := string(want.encode()); got != golden {
		t.Errorf("wrote %s", got)
	}
}

func TestRepositoryFileIsValid(t *testing.T) {
	if _, err := Read("../../../" + File); err != nil {
		t.Error(err)
	}
}

func TestEditingErrorsAreRejected(t *testing.T) {
	for _, c := range [][3]string{
		{`"version": 1`, `"version": 2`, "the version is 2"},
		{`"findings"`, `"finding"`, `"finding"`},
		{`"untriaged"`, `"data", "state": "minor"`, "duplicate"},
		{`"untriaged"`, `"fixed"`, "want one of access, data"},
		{`"untriaged"`, `"simulator"`, "add a note"},
		{`"minor",`, `"minor"`, "line 6"},
		{golden, golden + golden, "after top-level value"},
		{golden, "", "unexpected EOF"},
	} {
		if _, err := parse([]byte(strings.Replace(golden, c[0], c[1], 1))); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("got %v, want %s", err, c[2])
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(golden))
	f.Add(List{}.encode())
	f.Fuzz(func(t *testing.T, content []byte) {
		list, err := parse(content)
		if err != nil {
			return
		}
		if again, err := parse(list.encode()); err != nil || !bytes.Equal(again.encode(), list.encode()) {
			t.Errorf("%#v was read back as %#v, %v", list, again, err)
		}
		if lines := strings.Count(list.String(), "\n"); lines != len(list) {
			t.Errorf("%d findings are printed on %d lines", len(list), lines)
		}
	})
}
