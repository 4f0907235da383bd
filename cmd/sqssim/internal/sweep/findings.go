package sweep

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sqsd/cmd/internal/findings"
	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/mutants"
)

// Findings records the failures of a sweep, if one is given, and lists the open findings.
func Findings(args []string) error {
	flags := flag.NewFlagSet("findings", flag.ExitOnError)
	from := flags.String("add", "", "add the new causes of failure in this `file`, from sweep --summary, to "+findings.File)
	if err := runner.ParseFlags(flags, args); err != nil {
		return err
	}

	root, err := mutants.SourceRoot()
	if err != nil {
		return err
	}
	file := filepath.Join(root, findings.File)
	list, err := findings.Read(file)
	if err != nil {
		return err
	}

	known := len(list)
	if runner.IsSet(flags, "add") {
		if err := addFindings(&list, *from); err != nil {
			return err
		}
	}
	if len(list) > known {
		if err := list.Write(file); err != nil {
			return err
		}
	}

	printFindings(os.Stdout, list, len(list)-known)
	return nil
}

// printFindings includes the commands, because a seed is another run without its profile.
func printFindings(out io.Writer, list findings.List, added int) {
	for _, f := range list {
		fmt.Fprint(out, findings.List{f})
		for _, command := range f.Commands {
			fmt.Fprint(out, runner.Indented([]string{text.Escape(command)}))
		}
		if f.Commit == unknownCommit || strings.HasSuffix(f.Commit, withChanges) {
			fmt.Fprintln(out, `     warning: the tree was unknown or had uncommitted changes: set "commit" to one that fails`)
		}
	}
	fmt.Fprintf(out, "findings: %d open, %d added, %d blocking a release\n", len(list), added, len(list.Blocking()))
}

// addFindings adds the shortest run of each cause in a summary.
func addFindings(list *findings.List, file string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}

	var sum summary
	if err := json.Unmarshal(content, &sum); err != nil || sum.Commit == "" || len(sum.Profiles) == 0 {
		return fmt.Errorf("%s is not the summary of a sweep: write one with sqssim sweep --summary", file)
	}
	if sum.Mutant != "" {
		return fmt.Errorf("%s has the failures of mutant %q, which are deliberate: add a sweep without --mutant", file, sum.Mutant)
	}

	for _, g := range sum.Failures {
		for _, r := range g.Runs {
			cause := g.Kind
			if g.Violation != nil {
				cause = causeOf(g.Violation) // Kind also has a guarantee, which can vary between the seeds
			}

			f := findings.Finding{Cause: r.StrictCause, Commit: sum.Commit, Seed: r.Seed, Commands: r.Commands}
			if r.StrictCause != "" { // it need not be the headline
				list.AddStrict(f)
				continue
			}
			for _, f.Cause = range append([]string{cause}, r.LaterCauses...) {
				list.Add(f)
			}
		}
	}
	return nil
}

// isRecordedIn reports whether all violations of a run are tolerable and have a harmless finding. A strict one never passes by resembling
// a finding.
func (f *failure) isRecordedIn(list findings.List) bool {
	return f.strictCause() == "" && !slices.ContainsFunc(f.causes(), func(cause string) bool { return !list.IsHarmless(cause) })
}

// unrecorded counts the seeds and the causes of the failures that --findings does not accept.
func (t *tally) unrecorded() (seeds, causes int) {
	bySeed := map[uint64]bool{}
	byCause := map[string]bool{}
	for _, f := range t.failures {
		if !f.recorded {
			bySeed[f.job.Seed] = true
			byCause[f.cause] = true
		}
	}
	return len(bySeed), len(byCause)
}
