package transport

import (
	"io"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestIsSilenceMatchesOnlyInconclusiveDialErrors(t *testing.T) {
	for cause, want := range map[error]bool{
		os.ErrDeadlineExceeded: true, syscall.EHOSTUNREACH: true, syscall.ENETUNREACH: true,
		&net.DNSError{Err: "server misbehaving"}: true,

		syscall.ECONNREFUSED: false, io.EOF: false, &net.DNSError{Err: "no such host", IsNotFound: true}: false,
	} {
		if got := isSilence(&net.OpError{Op: "dial", Err: cause}); got != want {
			t.Errorf("%v: got %t, want %t", cause, got, want)
		}
	}
}
