package mutants

import (
	"maps"
	"path"
	"path/filepath"
	"slices"
	"testing"
)

func TestEveryPlanHasAMutant(t *testing.T) {
	all, err := All()
	plans, _ := filepath.Glob("plans/*") // the pattern is valid
	if err != nil || len(plans) == 0 {
		t.Fatalf("%d plans, error %v", len(plans), err)
	}
	for _, file := range plans {
		if !slices.ContainsFunc(all, func(m Mutant) bool { return path.Base(PlanFile(m.Name)) == filepath.Base(file) }) {
			t.Errorf("%s is not named for a mutant", file)
		}
	}
}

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
