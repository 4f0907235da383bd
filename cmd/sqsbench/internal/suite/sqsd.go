package suite

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"sqsd/cmd/sqsbench/internal/client"
	"sqsd/jepsen/harness"
)

// startSqsd starts the nodes of a side with sqsd's default settings, except that a deleted queue's name can be reused at once.
func (s *servers) startSqsd(program string, n *harness.Cluster, which side) error {
	settings := []string{"--deleted-queue-window", "0s"}
	isCluster := len(n.Clients) > 1
	if which.policy != "" {
		keys, err := s.createUser(which.policy)
		if err != nil {
			return err
		}
		settings = append(settings, "--credentials", keys) // implies --access enforce
	}
	if which.encrypted {
		keys := filepath.Join(s.dir, "encryption.keys")
		if err := os.WriteFile(keys, []byte(newEncryptionKey()), 0o600); err != nil {
			return err
		}
		settings = append(settings, "--encryption-keys", keys)
	}
	if which.tls {
		settings = append(settings, "--tls-cert", filepath.Join(s.certs, "tls.crt"), "--tls-key", filepath.Join(s.certs, "tls.key"))
		if isCluster {
			settings = append(settings, "--peer-certs", s.certs)
		}
	}

	for i, address := range n.Clients {
		args := n.Args(i+1, settings...)
		if isCluster {
			args = n.BootstrapArgs(i+1, len(n.Clients), settings...)
		}
		if err := s.add(address, program, args...); err != nil {
			return err
		}
	}

	if !which.teams && which.signsAs == 0 {
		return nil
	}
	if err := s.await(context.Background()); err != nil {
		return err
	}
	if which.teams {
		return s.addTeams(program, n.Dirs[0])
	}
	return s.signAs(which.signsAs, which.policy, program, n.Dirs[0])
}

func newEncryptionKey() string {
	var key [32]byte
	rand.Read(key[:])
	return base64.StdEncoding.EncodeToString(key[:])
}

// createUser writes a credentials file with one user, who signs all requests.
func (s *servers) createUser(policy string) (file string, err error) {
	s.signer = client.NewSigner(aws.Credentials{AccessKeyID: "BENCH", SecretAccessKey: "bench"}, "us-east-1")
	file = filepath.Join(s.dir, "keys.ini")
	return file, os.WriteFile(file, []byte("[bench]\naws_access_key_id = BENCH\naws_secret_access_key = bench\npolicy = "+policy+"\n"), 0o600)
}

// createCertificates creates a CA, which the clients trust, and one certificate for all nodes.
func (s *servers) createCertificates(program string) error {
	const host = "127.0.0.1"
	root := filepath.Join(s.dir, "certs")
	for _, args := range [][]string{{"cert", "ca", root}, {"cert", "node", root, "--host", host}} {
		if _, err := harness.Output(program, args...); err != nil {
			return err
		}
	}

	s.certs = filepath.Join(root, host)
	ca, err := os.ReadFile(filepath.Join(s.certs, "ca.crt"))
	s.tls = &tls.Config{RootCAs: x509.NewCertPool()}
	s.tls.RootCAs.AppendCertsFromPEM(ca)
	return err
}

// balanceTime is how long a new cluster takes to elect its leaders and then move them to their preferred nodes.
const balanceTime = 6 * time.Second

// leader waits until the shard of a queue has its lasting leader, and returns that node's endpoint.
func (s *servers) leader(ctx context.Context, queue string) (*url.URL, error) {
	time.Sleep(time.Until(s.started.Add(balanceTime)))
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	for ; ; time.Sleep(10 * time.Millisecond) {
		for _, endpoint := range s.endpoints {
			shards, leads, err := s.leadership(ctx, endpoint)
			if err != nil {
				return nil, fmt.Errorf("find the leader of queue %s: %w", queue, err)
			}
			if shards > 0 && slices.Contains(leads, client.ShardOf(queue, shards)) {
				return endpoint, nil
			}
		}
	}
}

// leadership returns the number of shards, and those that a node leads.
func (s *servers) leadership(ctx context.Context, node *url.URL) (shards int, leads []int, err error) {
	body, err := s.get(ctx, node.JoinPath("health/leader"))
	if err != nil {
		return 0, nil, err
	}

	var report struct {
		Shards int
		Leads  []int
	}
	err = json.Unmarshal(body, &report)
	return report.Shards, report.Leads, err
}

// allocated returns how many bytes a node has allocated on its heap, or 0 if it does not report that.
func (s *servers) allocated(ctx context.Context, node *url.URL) int64 {
	metrics, _ := s.get(ctx, node.JoinPath("metrics"))
	_, value, _ := strings.Cut(string(metrics), "\ngo_memstats_alloc_bytes_total ")
	var bytes float64
	_, _ = fmt.Sscan(value, &bytes)
	return int64(bytes)
}

func (s *servers) get(ctx context.Context, page *url.URL) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, page.String(), nil)
	if err != nil {
		return nil, err
	}

	web := &http.Client{Transport: &http.Transport{TLSClientConfig: s.tls, DisableKeepAlives: true, DisableCompression: true}}
	response, err := web.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}
