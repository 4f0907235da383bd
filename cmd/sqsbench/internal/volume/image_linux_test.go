package volume

import (
	"bytes"
	"errors"
	"testing"
)

func TestOverlayShowsChangesAndPreservesImage(t *testing.T) {
	sectors := func(letters string) (data []byte) {
		for _, letter := range []byte(letters) {
			data = append(data, bytes.Repeat([]byte{letter}, sectorSize)...)
		}
		return data
	}
	image, err1 := NewImage("", 6*sectorSize)
	changes, err2 := NewImage("", 6*sectorSize)
	defer image.Close()
	defer changes.Close()
	_, err3 := image.Write(sectors("abcdef"))
	used, fresh := overlay{image, changes, make([]bool, 6)}, overlay{image, nil, make([]bool, 6)}
	if err := errors.Join(err1, err2, err3, used.write(sectors("XY"), 2*sectorSize), used.zero(3*sectorSize, 2*sectorSize)); err != nil {
		t.Fatal(err)
	}
	for want, view := range map[string]overlay{"bX\x00\x00f": used, "bcdef": fresh} {
		got := make([]byte, 5*sectorSize)
		if err := view.read(got, sectorSize); err != nil || !bytes.Equal(got, sectors(want)) {
			t.Errorf("the sectors differ from %q; error: %v", want, err)
		}
	}
}
