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
		Use: "shards [NUMBER]", Short: "How many shards the cluster has; give it more",
		Long: `Shows how many shards the cluster has, or gives it more. Some of the queues go to the new ones, one after another. Each stands still
for the moment that this takes, and nothing else about it changes. There can never be fewer shards again.

The cluster goes on with it whatever becomes of this command, which only shows how far it is.`,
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
				return fmt.Errorf("shards %q: want how many there are to be", args[0])
			}
			resp, err := s.change(cmd, fmt.Sprintf("/shards?number=%d", wanted), nil, "sqsd shards shows how many there are")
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
		text += fmt.Sprintf(", %d queues on their way to new ones", n.ToMove)
	}
	return text
}

func (s *session) shardsNow(cmd *cobra.Command) (shardsNow, error) {
	var now admin.Status
	err := s.ask(cmd, "/status", &now)
	return shardsNow{now.Shards, now.ToMove}, err
}

// awaitShards shows how the cluster gets its shards, until all queues are where they belong.
func (s *session) awaitShards(cmd *cobra.Command, wanted int) error {
	for said := (shardsNow{}); ; {
		now, err := s.shardsNow(cmd)
		if err != nil {
			return fmt.Errorf("the cluster goes on, but cannot be asked how far it is: %w", err)
		}
		if now != said {
			fmt.Fprintln(cmd.OutOrStdout(), now)
		}
		if said = now; now.Shards >= wanted && now.ToMove == 0 {
			return nil
		}
		if !pause(cmd.Context(), time.Second) {
			return errors.New("interrupted; the cluster goes on")
		}
	}
}
