package suite

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/jepsen/harness"
)

// hasNATS reports whether the optional binaries for the NATS JetStream baseline have been built.
func (p *Programs) hasNATS() bool {
	_, noServer := exec.LookPath(p.NATSServer)
	_, noLoad := exec.LookPath(p.NATSLoad)
	return noServer == nil && noLoad == nil
}

const natsUser = "bench"

// startNATS starts JetStream servers that sync every write.
func (s *servers) startNATS(program string, n *harness.Cluster, which side) error {
	security := harness.NATSSecurity{Certs: s.certs}
	if which.policy != "" {
		security.User = natsUser
	}
	if which.encrypted {
		security.EncryptionKey = newEncryptionKey()
	}

	for i, address := range n.Clients {
		args, err := n.ConfigureSecureNATS(i+1, security)
		if err != nil {
			return err
		}
		if err := s.add(address, program, args...); err != nil {
			return err
		}
	}
	return nil
}

// loadNATS runs natsload with the equivalent of an SQS workload. A window of the batch size keeps as many messages in flight as a batch.
func (p *Programs) loadNATS(ctx context.Context, running *servers, s side) (report load.Report, err error) {
	cfg := s.load
	prefix := "nats://"
	if s.policy != "" {
		prefix += natsUser + ":" + natsUser + "@"
	}
	var urls []string
	for _, endpoint := range running.endpoints {
		urls = append(urls, prefix+endpoint.Host)
	}

	args := []string{"--servers", strings.Join(urls, ","), "--mode", cfg.Mode, "--clients", fmt.Sprint(cfg.Clients),
		"--stdin", "--body", fmt.Sprint(cfg.Body), "--warmup", cfg.Warmup.String(), "--duration", cfg.Duration.String()}
	if s.tls {
		args = append(args, "--ca", filepath.Join(running.certs, "ca.crt"))
	}
	for _, a := range cfg.Style.Attributes {
		args = append(args, "--header", a.Name+"="+a.Value)
	}
	if cfg.Mode == "loop" {
		args = append(args, "--batch", fmt.Sprint(cfg.Batch))
	} else if cfg.Batch > 1 {
		args = append(args, "--mode", "window", "--window", fmt.Sprint(cfg.Batch))
	}

	command := exec.CommandContext(ctx, p.NATSLoad, args...)
	command.Stdin = strings.NewReader(cfg.Bodies())
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return report, fmt.Errorf("natsload: %w", err)
	}
	return report, json.Unmarshal(out, &report)
}
