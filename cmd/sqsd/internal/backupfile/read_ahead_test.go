package backupfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestReadAheadDeliversAllDataBeforeAnError(t *testing.T) {
	want := strings.Repeat("abcdefg", 1000)
	r := ReadAhead(iotest.OneByteReader(io.MultiReader(strings.NewReader(want), iotest.ErrReader(io.ErrUnexpectedEOF))))
	defer r.Close()
	if got, err := io.ReadAll(r); string(got) != want || err != io.ErrUnexpectedEOF {
		t.Errorf("got %d bytes and %v", len(got), err)
	}
}
