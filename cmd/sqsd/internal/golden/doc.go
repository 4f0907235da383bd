// Package golden tests that this tree opens whatever a release has stored.
//
// For each release, testdata has a set: an archive that the release's own binary wrote once, and that never changes. It contains the data
// directories of a killed node and of a killed cluster, backups, and the files with their keys. Each of the three has a ledger of the
// results that the release acknowledged. The tests start servers on that data, at the time of the ledger, and compare.
//
// The release command writes the set of a new release:
//
//	go test ./cmd/sqsd/internal/golden -run TestWriteSet -write VERSION
package golden
