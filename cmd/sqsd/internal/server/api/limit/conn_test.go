package limit

import (
	"log/slog"
	"net"
	"testing"
)

func TestLingeringConnectionHasASlotAndCanBeEvicted(t *testing.T) {
	port, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := Listen(port, 1, slog.New(slog.DiscardHandler))
	l.Grace = 0
	defer l.Close()
	client, err := net.Dial("tcp", port.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	From(Context(t.Context(), conn)).Hold()
	conn.Close()
	conn.Close()
	if l.Connections() != 1 || l.dispensable() != conn {
		t.Error("the connection is not the next to be evicted")
	}
}
