package transport

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"
	"testing/iotest"
)

func TestSlowPeerIsNotReportedAsForeign(t *testing.T) {
	for _, said := range [][]byte{nil, peerOpening.encode()} {
		_, err := readHello(io.MultiReader(bytes.NewReader(said), iotest.ErrReader(os.ErrDeadlineExceeded)))
		if !errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, errNotPeer) {
			t.Errorf("after %q: %v", said, err)
		}
	}
}
