package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/cmd/sqsbench/internal/volume"
)

// VolumePlan configures the benchmark on emulated volumes, which the package comment describes. Its fields are the flags of sqsbench
// volumes.
type VolumePlan struct {
	Programs
	Base            string // optional
	NATS, Profile   bool
	Rows, Volumes   string // comma-separated names
	Rounds          int
	Load            load.Config
	Memory, Backlog int64
	BacklogBody     int
	Keep            string // optional
	Out             string
	Results         io.Writer
	Progress        func(line string)
}

// DefaultVolumePlan selects all rows and volumes.
func DefaultVolumePlan() VolumePlan {
	return VolumePlan{Rows: namesOf(volumeRows(load.Default())), Volumes: namesOf(volumeKinds), Load: load.Default()}
}

type volumeRun struct {
	VolumePlan
	cgroups *volume.Cgroups
}

// RunOnVolumes measures the selected rows, and prints each result at once. It continues after a row fails.
func RunOnVolumes(ctx context.Context, p VolumePlan) (err error) {
	rows, err1 := selectNamed("-rows", p.Rows, volumeRows(p.Load))
	kinds, err2 := selectNamed("-volumes", p.Volumes, volumeKinds)
	if err := errors.Join(err1, err2, p.check(rows)); err != nil {
		return err
	}

	r := volumeRun{VolumePlan: p}
	r.cgroups, err = volume.OpenCgroups()
	var images volume.Cleanup // of one backlog at a time, because they fill the machine's memory
	defer func() { err = errors.Join(err, images.Close(), r.cgroups.Close()) }()
	if err := errors.Join(err, os.MkdirAll(p.Out, 0o755)); err != nil {
		return err
	}

	fmt.Fprintf(p.Results, "%s; %d MiB per node, backlogs of %d MiB, rounds of %v\n",
		thisMachine(), p.Memory>>20, p.Backlog>>20, p.Load.Duration)
	if err := r.calibrate(kinds); err != nil {
		return err
	}

	var d disks
	var unfilled error
	for i, row := range rows {
		if i == 0 || row.backlog != rows[i-1].backlog {
			err = errors.Join(err, images.Close())
			d, unfilled = r.disksWith(ctx, &images, row.backlog)
		}

		if unfilled != nil {
			err = errors.Join(err, r.failed(row.name+", fill", unfilled))
		} else {
			for _, kind := range kinds {
				err = errors.Join(err, r.compare(ctx, row, kind, d))
			}
		}
		if ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
	}
	return err
}

func (p *VolumePlan) check(rows []volumeRow) error {
	needsNATS := p.NATS && slices.ContainsFunc(rows, func(r volumeRow) bool { return r.versusNATS })
	switch {
	case p.Rounds < 1 || p.Load.Duration < time.Second:
		return fmt.Errorf("-rounds is %d and -duration is %v, want at least 1 and 1s", p.Rounds, p.Load.Duration)
	case p.BacklogBody < 1 || p.Backlog < int64(p.BacklogBody):
		return fmt.Errorf("-body is %d, want 1 to the %d bytes of -backlog", p.BacklogBody, p.Backlog)
	case needsNATS && !p.hasNATS():
		return fmt.Errorf("%s or %s is missing: use make bench-volumes, or -nats=false", p.NATSServer, p.NATSLoad)
	case os.Geteuid() != 0:
		return errors.New("loop devices, mounts and cgroups need root")
	}

	for _, program := range []string{p.Sqsd, cmp.Or(p.Base, p.Sqsd), "mkfs.ext4", "fstrim"} {
		if _, err := exec.LookPath(program); err != nil {
			return err
		}
	}
	return nil
}

func namesOf[T fmt.Stringer](all []T) string {
	var names []string
	for _, item := range all {
		names = append(names, item.String())
	}
	return strings.Join(names, ",")
}

func selectNamed[T fmt.Stringer](flag, names string, all []T) (selected []T, err error) {
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(all, func(item T) bool { return strings.EqualFold(item.String(), strings.TrimSpace(name)) })
		if i < 0 {
			return nil, fmt.Errorf("%s has %q, want some of %s", flag, name, namesOf(all))
		}
		selected = append(selected, all[i])
	}
	return selected, nil
}

// calibrate prints what a program measures on each kind of volume, which includes the cost of the emulation.
func (r *volumeRun) calibrate(kinds []volumeKind) (err error) {
	dir, err := os.MkdirTemp("", "sqsbench-")
	if err != nil {
		return err
	}
	defer os.Remove(dir)

	image, err := volume.NewImage("", 64<<20)
	if err != nil {
		return err
	}
	defer image.Close()

	v, err := volume.Format(filepath.Join(dir, "probe"), image)
	defer func() { err = errors.Join(err, v.Close()) }()
	if err != nil {
		return err
	}

	for _, kind := range kinds {
		v.Limit(kind.limits)
		parallel, err1 := v.Probe(32, 400*time.Millisecond)
		serial, err2 := v.Probe(1, 200*time.Millisecond)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		fmt.Fprintf(r.Results, "%s volume: %d IOPS at %v; achieved %.0f IOPS, and %.2f ms per read\n",
			kind, kind.limits.IOPS, kind.limits.Latency, parallel, 1000/serial)
	}
	return nil
}

// sides returns the tested binary, followed by its baselines.
func (r *volumeRun) sides(row volumeRow) []side {
	sides := []side{row.side}
	if r.Base != "" {
		base := row.side
		base.name = "base"
		base.program = r.Base
		sides = append(sides, base)
	}
	if r.NATS && row.versusNATS {
		nats := row.side
		nats.name = natsServer
		sides = append(sides, nats)
	}
	return sides
}

func shortName(s side) string { return strings.Fields(cmp.Or(s.name, "sqsd"))[0] }

// compare measures the sides of a row in alternating order. Unlike in [load.Compare], a baseline that stalls completely is a result.
func (r *volumeRun) compare(ctx context.Context, row volumeRow, kind volumeKind, d disks) (failed error) {
	sides := r.sides(row)
	rates := []float64{}
	ratios := make([][]float64, len(sides))

	for round := range r.Rounds {
		turns := slices.All(sides)
		samples := make([]*sample, len(sides))
		if round%2 == 1 {
			turns = slices.Backward(sides)
		}
		for i, which := range turns {
			if ctx.Err() != nil {
				return failed
			}

			title := fmt.Sprintf("%s, %s, %s", row, kind, shortName(which))
			s, err := r.takeSample(ctx, row, kind, which, d, round)
			if err == nil {
				samples[i] = s
				fmt.Fprintf(r.Results, "%s: %s\n", title, s.describe(which))
			}
			if err == nil && i == 0 {
				rates = append(rates, s.report.MessagesPerSecond)
				err = s.verdict()
			}
			if err != nil {
				failed = errors.Join(failed, r.failed(title, err))
			}
		}

		for i := 1; i < len(sides); i++ {
			if samples[0] != nil && samples[i] != nil {
				ratios[i] = append(ratios[i], samples[0].speed()/samples[i].speed())
			}
		}
	}

	var parts []string
	if rate := load.Median(rates); rate > 0 {
		parts = append(parts, humanize.Comma(int64(rate))+" messages/s")
	}
	for i, all := range ratios {
		if len(all) > 0 {
			parts = append(parts, fmt.Sprintf("%.2f of %s (%.2f – %.2f)", load.Median(all), shortName(sides[i]), slices.Min(all), slices.Max(all)))
		}
	}
	if len(parts) > 0 {
		fmt.Fprintf(r.Results, "= %s, %s: %s\n", row, kind, strings.Join(parts, ", "))
	}
	return failed
}

// failed reports an error at once, and returns it for the end of the run.
func (r *volumeRun) failed(title string, err error) error {
	err = fmt.Errorf("%s: %w", title, err)
	r.Progress(fmt.Sprint("FAIL ", err))
	return err
}
