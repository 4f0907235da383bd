package queuecmd

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// periodFlags are the flags that select kept messages by the time of their delete.
type periodFlags struct{ since, until string }

func (f *periodFlags) add(flags *pflag.FlagSet) {
	flags.Var(singleValue{&f.since}, "since",
		"select messages that were deleted at or after this `time`, such as 2030-01-31T12:00:00Z, '2030-01-31 13:00 +01:00' or '15m ago'")
	flags.Var(singleValue{&f.until}, "until", "select messages that were deleted at or before this `time`")
}

// now returns the time on the server's clock, which differs only in test mode, and is known after a peek.
func (s *session) now() time.Time { return time.Now().Add(s.clockLead) }

// keptPeeker is like peeker for the messages that were deleted in a period.
func (i *inspection) keptPeeker(period triage.Period, f triage.Filter) triage.Peek {
	return func(after uint64, limit int32) (*wire.PeekResponse, error) {
		req := &wire.PeekRequest{After: after, MaxResults: wire.Int(limit), Find: f.Find()}
		period.Restrict(req)
		return i.peek(req)
	}
}

// hasKept reports whether the queue has any kept message.
func (i *inspection) hasKept() (bool, error) {
	page, err := i.keptPeeker(triage.Period{}, triage.Filter{})(0, 1)
	return err == nil && len(page.Messages) > 0, err
}

func (i *inspection) keeper() triage.Keeper {
	queue := triage.Keeper{Name: i.queue}
	if attributes, err := i.extendedAttributes(i.cmd.Context(), i.queue); err == nil { // they only improve the advice
		queue.Attributes = pairsOf(attributes)
	}
	return queue
}

// openKept returns the peeker of "sqsd queue peek --deleted".
func (i *inspection) openKept(flags periodFlags, f triage.Filter) (triage.Peek, error) {
	hasKept, err := i.hasKept()
	if err != nil {
		return nil, err
	}
	period, rejected := triage.ParsePeriod(flags.since, flags.until, i.now())
	if rejected != nil {
		return nil, errors.New(rejected.Text)
	}

	if !hasKept {
		cmdkit.Warn(i.cmd, i.keeper().ExplainNothingKept())
	}
	return i.keptPeeker(period, f), nil
}

// printKept prints the rows of "sqsd queue show" for kept messages.
func printKept(w io.Writer, k admin.Kept) {
	if k.Messages > 0 {
		fmt.Fprintf(w, "kept after their delete\t%s, %s\n", messageCount(int(k.Messages)), humanize.IBytes(k.Size))
	}
	if k.Evicted > 0 {
		age := time.Duration(k.EvictedAge) * time.Second
		fmt.Fprintf(w, "erased early to free space\t%s, the latest %v ago\n", messageCount(int(k.Evicted)), age)
	}
}

// keptLoss names the kept messages that a purge erases, or is empty. Only the admin API counts them. Without it, a peek finds out whether
// there are any, because they outlast the setting.
func (s *session) keptLoss(cmd *cobra.Command, queue string) string {
	count := func(n int) string {
		if n == 0 {
			return ""
		}
		return english.Plural(n, "kept message", "")
	}
	if q := s.queueSizes(cmd.Context(), queue)[queue]; q != nil {
		return count(int(q.Kept.Messages))
	}

	i := s.inspect(cmd, queue)
	page, err := i.keptPeeker(triage.Period{}, triage.Filter{})(0, wire.MaxPeekResults)
	switch {
	case err == nil && page.More:
		return "more than " + count(len(page.Messages))
	case err == nil:
		return count(len(page.Messages))
	}

	if i.keeper().KeepsFor() != "" {
		return "all kept messages"
	}
	return ""
}
