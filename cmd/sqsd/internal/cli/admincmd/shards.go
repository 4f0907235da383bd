package admincmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/topology"
	"sqsd/wire"
)

// shards is the command "sqsd shards".
func (s *session) shards() *cobra.Command {
	var list bool
	var queue string
	cmd := &cobra.Command{
		Use: "shards [NUMBER]", Short: "Show or increase the number of shards",
		Long: `Shows the number of shards, or splits shards until the cluster has NUMBER of them. Some queues move to the new
shards, one at a time. Each is frozen briefly for its cutover and is otherwise unaffected. The number of shards can
never be reduced.

The command only reports progress: the split continues if the command is interrupted.`,
		Example: "  sqsd shards --list\n  sqsd shards --queue orders\n  sqsd shards 16",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if list || queue != "" {
				if len(args) > 0 {
					return errors.New("--list and --queue cannot be combined with a number of shards")
				}
				return s.listShards(cmd, queue)
			}

			if len(args) == 0 {
				now, err := s.shardsNow(cmd)
				if err != nil {
					return err
				}
				return s.output.Print(cmd, now, func(w io.Writer) { fmt.Fprintln(w, now) })
			}

			wanted, err := strconv.Atoi(args[0])
			if err != nil || wanted < 1 {
				return fmt.Errorf("invalid number of shards %q: must be a positive integer; to list the shards, use --list", args[0])
			}

			resp, err := s.admin.Change(cmd.Context(), fmt.Sprintf("/shards?number=%d", wanted), nil, "check with sqsd shards")
			if err != nil {
				return err
			}
			resp.Body.Close()
			return s.awaitShards(cmd, wanted)
		},
	}

	s.addFlags(cmd.Flags())
	cmd.Flags().BoolVar(&list, "list", false, "list each shard's state and nodes")
	s.references.NameVar(cmd.Flags(), wire.QueueKind, &queue, "queue", "list only the shard that has, or would have, a `queue` of this name")
	return cmd
}

// shardsNow describes a cluster's progress in adding shards.
type shardsNow struct {
	Shards      int               `json:"shards"`
	ToMove      int               `json:"queuesToMove"`
	Target      int               `json:"targetShards,omitzero"`
	WaitsFor    []topology.NodeID `json:"waitsFor,omitempty"` // nodes that are down
	BytesToMove uint64            `json:"bytesToMove,omitzero"`
	BytesCopied uint64            `json:"bytesCopied,omitzero"`
	Splitting   bool              `json:"splitting,omitzero"`
}

func (n shardsNow) String() string {
	text := english.Plural(n.Shards, "shard", "")
	if n.Target > 0 {
		text += fmt.Sprintf(", growing to %d", n.Target)
	}
	if len(n.WaitsFor) > 0 {
		text += ", waiting because " + doctor.AreDown(n.WaitsFor)
	}
	if n.ToMove > 0 {
		text += fmt.Sprintf(", %s left to move to new shards", english.Plural(n.ToMove, "queue", ""))
	}
	if n.Splitting && n.ToMove == 0 && n.Target == 0 {
		text += ", splitting"
	}
	return text + splitBytes(n.BytesToMove, n.BytesCopied)
}

// splitBytes describes the progress of a split in bytes, if there are any to move.
func splitBytes(toMove, copied uint64) string {
	if toMove == 0 {
		return ""
	}
	return fmt.Sprintf(" (about %s; %s copied)", humanize.IBytes(toMove), humanize.IBytes(copied))
}

func (s *session) shardsNow(cmd *cobra.Command) (shardsNow, error) {
	now, err := s.clusterStatus(cmd.Context())
	return shardsNow{now.Shards, now.ToMove, now.TargetShards, now.SplitWaitsFor(), now.BytesToMove, now.BytesCopied, now.Splitting}, err
}

// awaitShards shows the progress of adding shards, until the split is complete.
func (s *session) awaitShards(cmd *cobra.Command, wanted int) error {
	for said, saidAt := "", time.Now(); ; {
		now, err := s.shardsNow(cmd)
		if err != nil {
			return fmt.Errorf("the shard split continues, but its progress is unavailable: %w", err)
		}

		step := now
		step.BytesToMove, step.BytesCopied = 0, 0
		if step.String() != said || (now.BytesToMove > 0 && time.Since(saidAt) >= logInterval) {
			fmt.Fprintln(cmd.OutOrStdout(), now)
			said, saidAt = step.String(), time.Now()
		}

		if now.Shards >= wanted && now.ToMove == 0 && !now.Splitting {
			return nil
		}
		if !cmdkit.Sleep(cmd.Context(), time.Second) {
			return errors.New("interrupted; the shard split continues")
		}
	}
}

// listShards prints all shards, or the shard of a queue.
func (s *session) listShards(cmd *cobra.Command, queue string) error {
	now, err := s.clusterStatus(cmd.Context())
	if err != nil {
		return err
	}

	shards := now.ShardList
	if queue != "" {
		shards = []admin.ShardStatus{now.ShardOf(queue)}
	}

	nodes := func(ids []topology.NodeID) string { return cmp.Or(doctor.List(ids, ","), "-") }
	return s.output.Print(cmd, shards, func(w io.Writer) {
		fmt.Fprintln(w, "SHARD\tSTATE\tLEADER\tVOTERS\tDOWN\tLEARNERS\tQUEUES\tDATA")
		for _, shard := range shards {
			leader := "-"
			if shard.Leader != 0 {
				leader = fmt.Sprint(shard.Leader)
			}
			if shard.AwaitsImport {
				shard.State += ", waits for an import"
			}
			fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%d\t%s\n", shard.ID, shard.State, leader, nodes(shard.Voters),
				nodes(now.Down(shard.Voters)), nodes(shard.Learners), shard.Queues, humanize.IBytes(shard.Bytes))
		}
	})
}
