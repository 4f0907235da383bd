package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"sqsd/cmd/sqsbench/internal/load"
)

// Plan says what to measure, and how long.
type Plan struct {
	Programs
	// Dir is where servers have their data, on the disk that the figures are about.
	Dir string
	// Rounds is how often each side is measured.
	Rounds int
	// Load is what the loads of all rows start from.
	Load load.Config
	// Smaller divides the sizes of backlogs and the like, for a trial.
	Smaller int
	// Against is another build of sqsd. If there is one, each row is held against that.
	Against string
	// Only picks the rows that have this text in them.
	Only     string
	Progress func(line string)
}

// Run measures and returns lines of a table. A row that fails does not keep it from the next one.
func Run(ctx context.Context, p Plan) (lines []string, failed error) {
	for _, r := range allRows(p.Load, p.Smaller) {
		if !strings.Contains(r.String(), p.Only) || ctx.Err() != nil {
			continue
		}
		p.Progress(r.String())
		if p.Against != "" {
			r.that = r.this
			r.that.name, r.that.program = p.Against, p.Against
		}
		side := func(s side) load.Side {
			return load.Side{Name: cmp.Or(s.name, "sqsd"), Measure: func(ctx context.Context, _ int) (load.Report, error) { return p.measure(ctx, s, r.nodes) }}
		}
		compared, err := load.Compare(ctx, p.Rounds, p.Progress, side(r.this), side(r.that))
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", r, err))
			continue
		}
		lines = append(lines, compared.Row(r.nodes, r.load))
	}
	return lines, errors.Join(failed, ctx.Err())
}

// String is how progress and [Plan.Only] name a row.
func (r row) String() string { return fmt.Sprintf("%d: %s", r.nodes, r.load) }

// measure puts a side's load on servers that are started for it, and removes them with all that they stored.
func (p *Plan) measure(ctx context.Context, s side, nodes int) (report load.Report, err error) {
	dir, err := os.MkdirTemp(p.Dir, "data-")
	if err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	running, err := p.start(s, dir, nodes)
	if running != nil {
		defer running.kill()
	}
	if err != nil {
		return report, err
	}
	if err := running.await(ctx); err != nil {
		return report, err
	}
	s.load.Endpoints, s.load.Signer, s.load.ServerCPU = running.endpoints, running.signer, running.cpu
	if s.filled > 0 {
		if err := fill(ctx, s); err != nil {
			return report, err
		}
		// What is sent behind a backlog cannot be followed, but if it has a message group: it would have to be received to the end.
		s.load.Track = s.load.Rate > 0
	}
	report, err = load.Run(ctx, s.load)
	for _, process := range running.processes {
		report.ServerMemory = max(report.ServerMemory, process.peakMemory())
	}
	return report, err
}

// fill sends the messages that are to be there before: in the load's message groups on a FIFO queue, else without any.
func fill(ctx context.Context, s side) error {
	cfg := s.load
	cfg.Mode, cfg.Clients, cfg.Batch, cfg.Rate, cfg.Count, cfg.Duration = "send", 16, 10, 0, int64(s.filled), 0
	if !strings.HasSuffix(cfg.Queue, ".fifo") {
		cfg.MessageGroups = 0
	}
	report, err := load.Run(ctx, cfg)
	if err == nil && report.Messages != int64(s.filled) {
		err = fmt.Errorf("%d messages were sent instead of %d: %v", report.Messages, s.filled, report.Errors)
	}
	return err
}
