package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"sqsd/cmd/sqsbench/internal/load"
)

// Plan configures a run of the suite. Only Against and Only are optional.
type Plan struct {
	Programs
	// Dir holds the servers' temporary data, so it selects the disk to measure.
	Dir string
	// Rounds is the number of measurements of each side.
	Rounds int
	// Load is the base configuration of every workload.
	Load load.Config
	// Smaller divides backlogs and queue counts; it is 1 except in a quick run.
	Smaller int
	// Against is the path of another sqsd build, which replaces every baseline.
	Against string
	// Only selects the rows whose names contain this text.
	Only     string
	Progress func(line string)
}

// Run measures the selected rows. It continues after a row fails, and returns the other rows together with the error.
func Run(ctx context.Context, p Plan) (results Results, failed error) {
	results = Results{Date: time.Now().UTC().Format("2 January 2006"), Machine: thisMachine(), Rounds: p.Rounds,
		Seconds: p.Load.Duration.Seconds(), WarmupSeconds: p.Load.Warmup.Seconds()}
	withNATS := p.Against == "" && p.hasNATS()
	for _, r := range allRows(p.Load, p.Smaller) {
		if !strings.Contains(r.String(), p.Only) || r.that.name == natsServer && !withNATS || ctx.Err() != nil {
			continue
		}
		p.Progress(r.String())
		if p.Against != "" {
			r.that = r.this
			r.that.name, r.that.program = p.Against, p.Against
		}
		side := func(s side) load.Side {
			measure := func(ctx context.Context, _ int) (load.Report, error) { return p.measure(ctx, s, r.nodes) }
			return load.Side{Name: cmp.Or(s.name, "sqsd"), Measure: measure}
		}
		compared, err := load.Compare(ctx, p.Rounds, p.Progress, side(r.this), side(r.that))
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", r, err))
			continue
		}
		results.Rows = append(results.Rows, Result{r.nodes, r.load, compared})
	}
	return results, errors.Join(failed, ctx.Err())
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
	if s.name == natsServer {
		return p.loadNATS(ctx, running, s.load)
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
		err = fmt.Errorf("filling the queue: sent %d of %d messages: %v", report.Messages, s.filled, report.Errors)
	}
	return err
}
