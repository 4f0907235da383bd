package seglog

import (
	"bytes"
	"testing"
)

func TestSalvageLosesAtMostOneFramePerFlippedByte(t *testing.T) {
	fs, want := closedLog()
	for _, name := range fileNames(fs) {
		data := must(fs.UnsafeGetFileDataBuffer(name))
		for i := range data {
			data[i] ^= 1
			got, lost := must(readAll(fs, Salvage)), 0
			for key, value := range want {
				if got[key] != value {
					lost++
				}
			}
			if data[i] ^= 1; lost > 1 {
				t.Fatalf("byte %d of %s costs %d values", i, name, lost)
			}
		}
	}
}

func TestSalvageLosesOnlyTheValuesOfAMissingSegment(t *testing.T) {
	fs, want := closedLog()
	for _, name := range fileNames(fs) {
		check(fs.Rename(name, "hidden"))
		got := must(readAll(fs, Salvage))
		for key, value := range want {
			if got[key] != value && !bytes.Contains(readFile(fs, "hidden"), []byte(value)) {
				t.Errorf("without %s, %s is lost", name, key)
			}
		}
		check(fs.Rename("hidden", name))
	}
}
