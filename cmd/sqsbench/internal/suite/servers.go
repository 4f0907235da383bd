package suite

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"sqsd/cmd/sqsbench/internal/client"
)

// Programs are the paths of the binaries. The suite skips the NATS baseline unless NATSServer and NATSLoad exist.
type Programs struct{ Sqsd, Sqsbench, NATSServer, NATSLoad string }

// servers are processes that serve together, with data in a directory.
type servers struct {
	dir       string
	endpoints []*url.URL // one for each node
	processes []*process
	signer    *client.Signer // nil if authentication is off
}

// start starts a side's servers.
func (p *Programs) start(s side, dir string, nodes int) (*servers, error) {
	switch s.name {
	case nullServer:
		return p.startNull(dir, nodes)
	case natsServer:
		return p.startNATS(dir, nodes)
	}
	return startSqsd(cmp.Or(s.program, p.Sqsd), dir, nodes, s.policy)
}

// startSqsd starts sqsd with its defaults, and a user with a policy if there is one.
func startSqsd(program, dir string, nodes int, policy string) (*servers, error) {
	addresses, err := freeAddresses(2 * nodes)
	if err != nil {
		return nil, err
	}
	s := &servers{dir: dir}
	var settings, peers []string
	if nodes > 1 {
		for i, address := range addresses[nodes:] {
			peers = append(peers, fmt.Sprintf("%d=%s", i+1, address))
		}
		settings = append(settings, "--peers", strings.Join(peers, ","))
	}
	if policy != "" {
		s.signer = client.NewSigner(aws.Credentials{AccessKeyID: "BENCH", SecretAccessKey: "bench"}, "us-east-1")
		keys := filepath.Join(dir, "keys.ini")
		text := "[bench]\naws_access_key_id = BENCH\naws_secret_access_key = bench\npolicy = " + policy + "\n"
		if err := os.WriteFile(keys, []byte(text), 0o600); err != nil {
			return nil, err
		}
		settings = append(settings, "--credentials", keys)
	}
	for i, address := range addresses[:nodes] {
		name := fmt.Sprintf("sqsd%d", i+1)
		own := []string{"--listen", address, "--data-dir", filepath.Join(dir, name)}
		if nodes > 1 {
			own = append(own, "--id", fmt.Sprint(i+1))
		}
		if err := s.add(address, program, append(own, settings...)...); err != nil {
			return s, err
		}
	}
	return s, nil
}

// startNull starts a null server whose log has as many copies as there are nodes.
func (p *Programs) startNull(dir string, nodes int) (*servers, error) {
	addresses, err := freeAddresses(1)
	if err != nil {
		return nil, err
	}
	s := &servers{dir: dir}
	return s, s.add(addresses[0], p.Sqsbench, "null", "--listen", addresses[0], "--wal", filepath.Join(dir, "wal"),
		"--replicas", fmt.Sprint(nodes-1))
}

// add starts a process that serves clients at an address.
func (s *servers) add(address, program string, args ...string) error {
	p, err := startProcess(filepath.Join(s.dir, fmt.Sprintf("%d.log", len(s.processes))), program, args...)
	if err != nil {
		return err
	}
	s.processes = append(s.processes, p)
	s.endpoints = append(s.endpoints, &url.URL{Scheme: "http", Host: address})
	return nil
}

// await waits until every node has answered an SQS call with success.
func (s *servers) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for i, endpoint := range s.endpoints {
		c := client.New(endpoint, s.signer, time.Second)
		defer c.Close()
		for {
			_, err := c.CreateQueue("ready")
			if err == nil {
				break
			}
			select {
			case <-s.processes[i].ended:
				return s.processes[i].failure()
			case <-ctx.Done():
				return fmt.Errorf("no response from %s: %w", endpoint, err)
			case <-time.After(5 * time.Millisecond):
			}
		}
	}
	return nil
}

// cpu is the time that all have used.
func (s *servers) cpu() (sum time.Duration) {
	for _, p := range s.processes {
		sum += cpuOf(fmt.Sprint(p.cmd.Process.Pid))
	}
	return sum
}

func (s *servers) kill() {
	for _, p := range s.processes {
		p.kill()
	}
}

// freeAddresses finds loopback addresses that nobody listens on. Their ports are below those that systems give to outgoing connections,
// which could take one before it is used.
func freeAddresses(n int) (found []string, err error) {
	for tries := 0; len(found) < n; tries++ {
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", 20_000+rand.IntN(12_000)))
		if err == nil {
			defer listener.Close() // only at the end, so that all differ
			found = append(found, listener.Addr().String())
		} else if tries > 100*n {
			return nil, err
		}
	}
	return found, nil
}
