//go:build unix

package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// haproxy is a proxy with the configuration of the documentation. Its clients try again as often as those of an SDK do.
type haproxy struct{ process }

// startHAProxy starts it with a node at each of the endpoints, and with other changes to the file: what is replaced, and by what.
func startHAProxy(t *testing.T, endpoints []string, changes ...string) *haproxy {
	t.Helper()
	program, err := exec.LookPath("haproxy")
	if err != nil {
		t.Skip(err)
	}
	text, err := os.ReadFile("../../../docs/deploy/haproxy.cfg")
	must(t, err)
	front, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer front.Close()
	port, err := front.(*net.TCPListener).File()
	must(t, err)
	defer port.Close()
	// The name of the inner socket is one for the whole machine.
	changes = append(changes, "bind :9324", "bind fd@3", "sqsd-nodes", "sqsd-"+front.Addr().String())
	settings, _, _ := strings.Cut(strings.NewReplacer(changes...).Replace(string(text)), "    server node1 ")
	for i, e := range endpoints {
		settings += fmt.Sprintf("    server node%d %s\n", i+1, path.Base(e))
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	must(t, os.WriteFile(file, []byte(settings), 0o600))
	cmd := exec.Command(program, "-db", "-f", file)
	cmd.ExtraFiles = []*os.File{port} // the first is number 3
	h := &haproxy{process{endpoint: "http://" + front.Addr().String(), stderr: newOutput()}}
	cmd.Stderr = h.stderr
	must(t, cmd.Start())
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	h.waitReady(t)
	return h
}

func (h *haproxy) client(options ...func(*sqs.Options)) *sqs.Client {
	return h.process.client(append(options, func(o *sqs.Options) { o.RetryMaxAttempts = 3 })...)
}

// startPolls has one client wait for messages of an empty queue many times at once, as a program with many idle workers does. An SDK
// repeats only some 35 failed calls of a client.
func (h *haproxy) startPolls(t *testing.T, l *load) {
	t.Helper()
	client := h.client()
	url := createQueue(t, client, "idle")
	var ended sync.WaitGroup
	for range 240 {
		ended.Go(func() {
			for t.Context().Err() == nil {
				_, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url, WaitTimeSeconds: 20})
				if t.Context().Err() == nil {
					l.succeeds(err)
				}
			}
		})
	}
	t.Cleanup(ended.Wait)
}

func TestClientsBehindHAProxySeeNothingOfNodesThatComeAndGo(t *testing.T) {
	o := newOutages(t)
	l := startLoad(t, []*haproxy{o.proxy})
	o.proxy.startPolls(t, l)
	o.run(t, &l.history)
	l.finish(t)
	if l.slowest > 5*time.Second {
		t.Errorf("the node that hangs delays a send by %v", l.slowest)
	}
}

func TestClientsBehindHAProxyWaitForANodeAlone(t *testing.T) {
	args := []string{"--data-dir", t.TempDir(), "--listen", freeAddresses(t, 1)[0]}
	node := startChild(t, args...)
	h := startHAProxy(t, []string{node.endpoint + " no-check"})
	l := startLoad(t, []*haproxy{h})
	h.startPolls(t, l)
	l.wantProgress(t)
	node.end(t, syscall.SIGKILL)
	startChild(t, args...)
	for range 20 {
		l.wantProgress(t)
	}
	l.finish(t)
	if len(l.failed) > 0 {
		t.Errorf("%d calls failed, the first: %v", len(l.failed), l.failed[0])
	}
}

func TestHAProxyReachesNodesWithTLS(t *testing.T) {
	authority := newAuthority(t)
	node := start(t, append(secured(filepath.Join(authority, "node")), "--data-dir", t.TempDir(), "--trust-forwarded")...)
	h := startHAProxy(t, []string{node.endpoint}, "#default-server", "default-server", "/etc/haproxy/ca.crt", filepath.Join(authority, "ca.crt"))
	if url := createQueue(t, h.client(), "q"); !strings.HasPrefix(*url, h.endpoint) {
		t.Errorf("the queue's URL is %s, and the proxy is at %s", *url, h.endpoint)
	}
}
