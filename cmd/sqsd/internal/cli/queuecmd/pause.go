package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/wire"
)

func (s *session) pauseQueue() *cobra.Command {
	var length time.Duration
	cmd := &cobra.Command{
		Use: "pause QUEUE", Short: "Pause a queue, so that receives return nothing",
		Long: `Makes receives return nothing until sqsd queue resume, or for a duration. Sends and deletes succeed, and consumers
keep the messages that they have received. Messages still expire at the end of their retention period.
Pausing a paused queue replaces the end of its pause.`,
		Example: "  sqsd queue pause jobs\n  sqsd queue pause jobs --for 15m",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("for") {
				return s.setPause(cmd, args[0], "true", 0)
			}
			if length < time.Millisecond || length > wire.MaxPause {
				return errors.New("--for must be a duration from 1ms to 365d, such as 15m")
			}
			return s.setPause(cmd, args[0], length.String(), length)
		},
	}

	cmdkit.DurationVar(cmd.Flags(), &length, "for", 0, "resume automatically after this long (default: wait for sqsd queue resume)")
	return cmd
}

func (s *session) resumeQueue() *cobra.Command {
	return &cobra.Command{
		Use: "resume QUEUE", Aliases: []string{"unpause"}, Short: "Resume a paused queue", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return s.setPause(cmd, args[0], "false", 0) },
	}
}

// pauseState is the JSON form of a pause. Unlike [admin.Pause], it needs only the queue's attributes.
type pauseState struct {
	Paused bool      `json:"paused"`
	Until  time.Time `json:"pausedUntil,omitzero"`
}

func pauseIn(attributes map[string]string) pauseState {
	until, _ := time.Parse(time.RFC3339, attributes[wire.AttrPaused]) // zero for "true"
	return pauseState{attributes[wire.AttrPaused] != "", until}
}

func (p pauseState) describe() string { return admin.Pause{Paused: p.Paused, Until: p.Until}.String() }

// setPause sets [wire.AttrPaused] and prints the result. length is 0 unless the pause is timed.
func (s *session) setPause(cmd *cobra.Command, queue, value string, length time.Duration) error {
	// Some emulators accept any attribute, so the change itself would not reveal that the server lacks it.
	if _, err := s.extendedAttributes(cmd.Context(), queue); err == nil && s.lacksExtensions.Load() {
		return s.errUnsupported("pause queues")
	}

	err := s.setQueue(cmd.Context(), s.queueURL(queue), map[string]string{wire.AttrPaused: value}, nil)
	if hasCode(err, wire.InvalidAttributeName.Query()) {
		return s.errUnsupported("pause queues")
	} else if err != nil {
		return err
	}

	attributes, err := s.extendedAttributes(cmd.Context(), queue)
	state := pauseIn(attributes)
	switch {
	case err != nil: // the caller may not be allowed to read them, and the change has succeeded
		state.Paused = value != "false"
		if length > 0 {
			state.Until = time.Now().Add(length).UTC().Round(time.Second)
		}
	case state.Paused:
		s.warnOfExpiry(cmd, queue, attributes, length)
	}

	return s.output.Print(cmd, state, func(w io.Writer) {
		if state.Paused {
			fmt.Fprintf(w, "%s is %s\n", queue, state.describe())
		} else {
			fmt.Fprintf(w, "%s delivers messages\n", queue)
		}
	})
}

// warnOfExpiry warns if the retention period of a queue can end for a message during its pause.
func (s *session) warnOfExpiry(cmd *cobra.Command, queue string, attributes map[string]string, length time.Duration) {
	retention := time.Duration(retentionIn(attributes)) * time.Second
	end := pauseIn(attributes).Until
	advice := fmt.Sprintf("resume the queue in time, or run sqsd queue set %s MessageRetentionPeriod=DURATION (up to 14d)", queue)

	sent, err := s.firstRetentionStart(cmd, queue)
	switch expiry := sent.Add(retention); {
	case !sent.IsZero() && (end.IsZero() || !expiry.After(end)):
		cmdkit.Warn(cmd, fmt.Sprintf("messages expire during a pause, the oldest at %s UTC: %s", expiry.UTC().Format(time.DateTime), advice))
	case length >= retention || (err != nil && countsIn(queue, attributes).total() > 0):
		cmdkit.Warn(cmd, fmt.Sprintf("messages expire during a pause, %v after they were sent: %s", retention, advice))
	}
}

// firstRetentionStart returns when the retention period of a queue's first message starts, or zero if the queue is empty.
func (s *session) firstRetentionStart(cmd *cobra.Command, queue string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), cmdkit.AdviceTimeout)
	defer cancel()

	page := &wire.PeekResponse{}
	req := &wire.PeekRequest{QueueRef: wire.QueueRef{QueueURL: *s.queueURL(queue)}, MaxResults: wire.Int(1)}
	if err := s.callExtension(ctx, req.Action(), req, page); err != nil || len(page.Messages) == 0 {
		return time.Time{}, err
	}

	first := &page.Messages[0]
	if wire.IsScheduled(first.Position) {
		return time.Time{}, errors.New("a peek does not tell which scheduled message is due first")
	}
	start, isKnown := first.Message.RetentionStart()
	if !isKnown {
		return time.Time{}, errors.New("the first message has no SentTimestamp")
	}
	return time.UnixMilli(int64(start)), nil
}
