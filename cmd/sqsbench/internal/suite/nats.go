package suite

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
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

// startNATS starts JetStream servers that sync every write.
func (s *servers) startNATS(program string, n *harness.Cluster) error {
	for i, address := range n.Clients {
		args, err := n.ConfigureNATS(i + 1)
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
func (p *Programs) loadNATS(ctx context.Context, running *servers, cfg load.Config) (report load.Report, err error) {
	var urls []string
	for _, endpoint := range running.endpoints {
		urls = append(urls, "nats://"+endpoint.Host)
	}
	args := []string{"--servers", strings.Join(urls, ","), "--mode", cfg.Mode, "--clients", fmt.Sprint(cfg.Clients),
		"--body", fmt.Sprint(cfg.Body), "--warmup", cfg.Warmup.String(), "--duration", cfg.Duration.String()}
	if cfg.Batch > 1 {
		args = append(args, "--mode", "window", "--window", fmt.Sprint(cfg.Batch))
	}
	command := exec.CommandContext(ctx, p.NATSLoad, args...)
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return report, fmt.Errorf("natsload: %w", err)
	}
	return report, json.Unmarshal(out, &report)
}
