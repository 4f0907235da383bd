package mutants

import (
	"maps"
	"path/filepath"
	"testing"
)

func TestSeedsDropDeletedMutants(t *testing.T) {
	path := filepath.Join(t.TempDir(), "seeds.json")
	seeds, err := ReadSeeds(path)
	if err != nil {
		t.Fatal(err)
	}
	seeds["kept"], seeds["deleted"] = 7, 8
	if err := seeds.Write(path, []Mutant{{Name: "kept"}, {Name: "new"}}); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadSeeds(path); err != nil || !maps.Equal(got, Seeds{"kept": 7}) {
		t.Errorf("got %v, %v; want only the seed of the kept mutant", got, err)
	}
}
