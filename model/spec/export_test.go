package spec

import (
	"fmt"
	"iter"

	"sqsd/model"
)

// The history generator builds its server from the specification's internals, so it lives in this package's tests. This file exports its
// histories to the tests of the other checkers, which import this package.

// Sequence returns the history of a correct server that executes the requests sequentially.
var Sequence = sequence

// CorrectHistories yields labelled histories of a correct server, for every kind of workload and the given number of seeds.
func CorrectHistories(seeds uint64) iter.Seq2[string, *model.History] {
	return func(yield func(string, *model.History) bool) {
		for _, k := range kinds {
			for seed := range fewerIfShort(seeds) {
				if !yield(fmt.Sprintf("%+v, seed %d", k, seed), newCorruptWorld(seed, 300, seed%2 == 0, k, nil).generate()) {
					return
				}
			}
		}
	}
}

// Corruption is one way to corrupt the state of a server.
type Corruption struct {
	Name string
	// BlackBox is the minimum percentage of corrupted histories in which the checkers must find a violation without the log.
	BlackBox int
	// Generate returns the history of a seed, and whether the corruption could be applied in it.
	Generate func(seed uint64) (h *model.History, corrupted bool)
}

// Corruptions lists the corruptions that the checkers must detect.
func Corruptions() (all []Corruption) {
	for _, d := range corruptions {
		all = append(all, Corruption{d.name, d.blackBox, func(seed uint64) (*model.History, bool) {
			w := newCorruptWorld(seed, 200, seed%2 == 0, d.kind, d.harm)
			h := w.generate()
			return h, w.corrupted
		}})
	}
	return all
}
