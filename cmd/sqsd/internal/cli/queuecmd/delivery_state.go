package queuecmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/wire"
	"sqsd/wire/units"
)

// messageCounts is what the attributes of a queue say about its messages.
type messageCounts struct {
	Name           string `json:"name"`
	Visible        int    `json:"visible"`
	InFlight       int    `json:"inFlight"`
	Delayed        int    `json:"delayed"`
	pauseState     `json:",inline"`
	admin.Delivery `json:",inline"`
}

func (c messageCounts) total() int { return c.Visible + c.InFlight + c.Delayed }

func countsIn(name string, attributes map[string]string) messageCounts {
	number := func(attribute string) int {
		n, _ := strconv.Atoi(attributes[attribute])
		return n
	}

	q := &replica.QueueStatus{}
	pause := pauseIn(attributes)
	q.Visible = number(wire.AttrMessages)
	q.InFlight = number(wire.AttrMessagesNotVisible)
	q.InBackoff = number(wire.AttrMessagesInBackoff)
	q.MaxInFlight = number(wire.AttrMaxInFlight)
	q.Name = name
	q.AtQuota = q.InFlight >= queue.DefaultLimits().MaxInFlight
	q.Settings = &[]queue.SettingStatus{{Name: wire.VisibilityChangeTag, InEffect: attributes[wire.VisibilityChangeTag]}}
	q.Backoff, _ = units.ParseBackoff(attributes[wire.AttrRetryBackoff])
	q.Rate, _ = units.ParseRate(attributes[wire.AttrDeliveryRate])

	return messageCounts{name, q.Visible, q.InFlight, number(wire.AttrMessagesDelayed), pause, admin.DeliveryOf(q, pause.Paused)}
}

// blockerChecker returns a function that adds the waits that no attribute reveals. It asks the admin API at most once.
func (s *session) blockerChecker(ctx context.Context) func(*messageCounts) {
	waiting := sync.OnceValue(func() []admin.Queue {
		ctx, cancel := context.WithTimeout(ctx, cmdkit.AdviceTimeout)
		defer cancel()
		var summary admin.QueueSummary
		_ = s.admin.GetJSON(ctx, "/queues/summary", &summary) // the output still names the rate
		return slices.Concat(summary.Blocked, summary.TenantWaits)
	})

	return func(c *messageCounts) {
		mayWaitInGroups := wire.IsFIFO(c.Name) && c.InFlight > 0
		tenantMayWait := !wire.IsFIFO(c.Name) && c.InFlight > c.InBackoff
		mayWait := !s.lacksExtensions.Load() && (c.Rate != "" || mayWaitInGroups || tenantMayWait)
		if c.Visible == 0 || c.BlockedBy != "" || !mayWait {
			return
		}

		if i := slices.IndexFunc(waiting(), func(q admin.Queue) bool { return q.Name == c.Name }); i >= 0 {
			q := &waiting()[i]
			c.BlockedBy = q.BlockedBy
			c.Remedy = q.Remedy
			c.WaitingTenantHolds = q.WaitingTenantHolds
		}
	}
}

// blocker says why the queue does not deliver, or is empty.
func (c messageCounts) blocker() string {
	if c.Paused {
		return c.describe()
	}
	return c.BlockedBy.Text()
}

// printDeliveries prints the rows of "sqsd queue show" that say why messages wait.
func (c messageCounts) printDeliveries(w io.Writer) {
	switch {
	case c.BlockedBy != "":
		fmt.Fprintf(w, "the queue is\t%s\n", c.blocker())
	case c.Visible == 0 && c.total() > 0:
		fmt.Fprintln(w, "the queue is\twaiting: every message is delayed or in flight")
	}

	if c.Remedy != "" {
		fmt.Fprintf(w, "to deliver more\t%s\n", c.Remedy)
	}
	if wait := c.TenantWait(c.Name); wait != "" {
		fmt.Fprintf(w, "fair share\t%s\n", wait)
	}
}

// notes returns what follows the counts in a list.
func (c messageCounts) notes() (all []string) {
	add := func(applies bool, format string, value any) {
		if applies {
			all = append(all, fmt.Sprintf(format, value))
		}
	}

	add(c.BlockedBy != "", "%s", c.blocker())
	add(c.WaitingTenantHolds > 0, "a tenant waits because it holds %d messages", c.WaitingTenantHolds)
	add(c.InBackoff > 0, "%d in backoff", c.InBackoff)
	add(c.Rate != "", "delivery rate %s", c.Rate)
	add(c.MaxInFlight > 0, "in-flight limit %d", c.MaxInFlight)
	add(c.RetryBackoff != "", "retry backoff %s", c.RetryBackoff)
	return all
}

func (s *session) retryQueue() *cobra.Command {
	return &cobra.Command{
		Use: "retry QUEUE", Short: "Retry the messages that are in backoff now",
		Long: `Makes the messages that wait for a retry visible now, and prints how many there were just before. They keep their
receive counts. Messages that consumers hold are unaffected, and a pause and the delivery limits still apply.
To retry dead letters, use sqsd queue redrive.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return s.retryNow(cmd, args[0]) },
	}
}

func (s *session) retryNow(cmd *cobra.Command, queue string) error {
	before, unreadable := s.queueCounts(cmd.Context(), queue)
	if unreadable != nil && !hasCode(unreadable, wire.AccessDenied.Query()) {
		return unreadable
	}

	unsupported := s.errUnsupported("retry messages in backoff")
	if s.lacksExtensions.Load() { // some emulators accept any attribute
		return unsupported
	}

	err := s.setQueue(cmd.Context(), s.queueURL(queue), map[string]string{wire.AttrRetryNow: "true"}, nil)
	if hasCode(err, wire.InvalidAttributeName.Query()) {
		return unsupported
	} else if err != nil {
		return err
	}

	if before.Paused {
		cmdkit.Warn(cmd, fmt.Sprintf("%s is %s: run sqsd queue resume %[1]s", queue, before.describe()))
	}

	result := map[string]int{"retried": before.InBackoff}
	said := fmt.Sprintf("ended the backoff of %s", messageCount(before.InBackoff))
	if unreadable != nil {
		result = map[string]int{}
		said = "ended the backoff of all waiting messages"
	} else if before.InBackoff == 0 {
		said = "no messages are in backoff; to retry dead letters, use sqsd queue redrive"
	}
	return s.output.Print(cmd, result, func(w io.Writer) { fmt.Fprintf(w, "%s: %s\n", queue, said) })
}
