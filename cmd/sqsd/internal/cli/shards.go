package cli

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/admin"
)

// shards is the command "sqsd shards".
func (s *session) shards() *cobra.Command {
	cmd := &cobra.Command{
		Use: "shards [NUMBER]", Short: "Show or increase the number of shards",
		Long: `Shows the number of shards, or splits shards until the cluster has NUMBER of them. Some queues move to the new
shards, one at a time. Each is frozen briefly for its cutover and is otherwise unaffected. The number of shards can
never be reduced.

The command only reports progress: the split continues if the command is interrupted.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				now, err := s.shardsNow(cmd)
				if err != nil {
					return err
				}
				return s.print(cmd, now, func(w io.Writer) { fmt.Fprintln(w, now) })
			}
			wanted, err := strconv.Atoi(args[0])
			if err != nil || wanted < 1 {
				return fmt.Errorf("invalid number of shards %q: must be a positive integer", args[0])
			}
			resp, err := s.change(cmd, fmt.Sprintf("/shards?number=%d", wanted), nil, "check with sqsd shards")
			if err != nil {
				return err
			}
			resp.Body.Close()
			return s.awaitShards(cmd, wanted)
		},
	}
	s.addFlags(cmd.Flags())
	return cmd
}

// shardsNow is how far a cluster is with its shards.
type shardsNow struct {
	Shards int `json:"shards"`
	ToMove int `json:"queuesToMove"`
}

func (n shardsNow) String() string {
	text := fmt.Sprintf("%d shards", n.Shards)
	if n.ToMove > 0 {
		text += fmt.Sprintf(", %d queues left to move to new shards", n.ToMove)
	}
	return text
}

func (s *session) shardsNow(cmd *cobra.Command) (shardsNow, error) {
	var now admin.Status
	err := s.getJSON(cmd, "/status", &now)
	return shardsNow{now.Shards, now.ToMove}, err
}

// awaitShards shows how the cluster gets its shards, until all queues are where they belong.
func (s *session) awaitShards(cmd *cobra.Command, wanted int) error {
	for said := (shardsNow{}); ; {
		now, err := s.shardsNow(cmd)
		if err != nil {
			return fmt.Errorf("the shard split continues, but its progress is unavailable: %w", err)
		}
		if now != said {
			fmt.Fprintln(cmd.OutOrStdout(), now)
		}
		if said = now; now.Shards >= wanted && now.ToMove == 0 {
			return nil
		}
		if !pause(cmd.Context(), time.Second) {
			return errors.New("interrupted; the shard split continues")
		}
	}
}
