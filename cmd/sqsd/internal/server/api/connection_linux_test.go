package api

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/wire"
)

// bufferRecorder reports the size of the receive buffer of each request's connection.
type bufferRecorder chan int

func (b bufferRecorder) Do(ctx context.Context, _ wire.Request) (wire.Response, *wire.Error) {
	raw, _ := connectionOf(ctx).tcp().(*net.TCPConn).SyscallConn()
	raw.Control(func(fd uintptr) {
		size, _ := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF)
		b <- size
	})
	return &wire.SendMessageResponse{}, nil
}

func TestReceiveBufferHasAFixedSize(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	e := New(Config{
		Flow: newFlow(0, time.Hour), MaxConnections: 10, Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
	})
	sizes := make(bufferRecorder, 1)
	go e.Serve(l, sizes, nil)
	defer e.Shutdown(0)
	url := "http://" + l.Addr().String()
	for range 2 { // the first connection may precede Serve
		resp, err := http.Post(url, "application/x-www-form-urlencoded",
			strings.NewReader("Action=SendMessage&QueueUrl=q&MessageBody="+strings.Repeat("x", 1<<20)))
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(resp, err)
		}
		resp.Body.Close()
		http.DefaultClient.CloseIdleConnections()
		if size := <-sizes; size == 2*maxUnread {
			return
		}
	}
	t.Errorf("the receive buffer does not have %d bytes", 2*maxUnread)
}
