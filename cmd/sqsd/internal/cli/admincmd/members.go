package admincmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/control/membership"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// members is the command "sqsd members".
func (s *session) members() *cobra.Command {
	root := &cobra.Command{
		Use: "members", Short: "List, drain or remove the nodes of a cluster",
		Long: `Lists the nodes, the number of shards in which each is a voter, a learner and the leader, and which nodes are
unreachable. To add a node, start it with --join.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var now membership.ClusterStatus
			if err := s.admin.GetJSON(cmd.Context(), "/members", &now); err != nil {
				return err
			}
			return s.output.Print(cmd, now, func(w io.Writer) { printMembers(w, &now) })
		},
	}

	s.addFlags(root.PersistentFlags())
	root.AddCommand(
		s.changeMembers("drain", "Transfer leadership away from a node until it restarts or is undrained"),
		s.changeMembers("undrain", "Allow a drained node to lead shards again"),
		s.changeMembers("remove", "Remove a node from the cluster permanently; safe to retry after any failure"))
	return root
}

func (s *session) changeMembers(change, short string) *cobra.Command {
	var timeout time.Duration
	var empty bool
	sure := change != "remove"
	cmd := &cobra.Command{
		Use: change + " NODE", Short: short, Args: cobra.ExactArgs(1),
		Long: short + ".\nNODE is a node's ID, its address, its host name, or the first part of that name, such as the name of a pod.",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := s.resolveNode(cmd.Context(), args[0])
			if err != nil {
				return err
			}

			if !sure {
				if err := s.confirmLoss(cmd, id); err != nil {
					return err
				}
			}

			if empty {
				change = "empty"
			}
			path := fmt.Sprintf("/members/%s/%d?timeout=%v", change, id, timeout)
			resp, err := s.admin.Change(cmd.Context(), path, nil, "retry the command")
			if err != nil {
				return err
			}
			defer resp.Body.Close()

			return follow(cmd.Context(), cmd.OutOrStdout(), resp.Body)
		},
	}

	cmdkit.DurationVar(cmd.Flags(), &timeout, "timeout", 10*time.Minute, "how long to wait for the change to complete")
	if change == "drain" {
		cmd.Flags().BoolVar(&empty, "empty", false, "also move the node's replicas to other nodes, until it is undrained")
	}
	if !sure {
		cmd.Flags().BoolVar(&sure, "yes", false, "skip the confirmation prompt")
	}
	return cmd
}

// resolveNode returns the ID of the node that an argument names.
func (s *session) resolveNode(ctx context.Context, given string) (topology.NodeID, error) {
	if strings.Trim(given, "0123456789") == "" {
		id, err := cluster.ParseNode(given)
		if err != nil {
			return 0, fmt.Errorf("node %q %w", given, err)
		}
		return id, nil
	}

	var now membership.ClusterStatus
	if err := s.admin.GetJSON(ctx, "/members", &now); err != nil {
		return 0, err
	}
	return nodeAt(now.Nodes, given)
}

// nodeAt returns the only node with the given address, host name, or first label of that name.
func nodeAt(nodes []membership.MemberStatus, name string) (topology.NodeID, error) {
	var found []topology.NodeID
	isName := func(s string) bool { return strings.EqualFold(s, name) }
	for _, n := range nodes {
		host, _, _ := net.SplitHostPort(n.Address)
		if label, _, _ := strings.Cut(host, "."); slices.ContainsFunc([]string{n.Address, host, label}, isName) {
			found = append(found, n.ID)
		}
	}

	switch len(found) {
	case 0:
		return 0, fmt.Errorf("no node of the cluster is at %q: sqsd members lists their IDs and addresses", name)
	case 1:
		return found[0], nil
	}
	return 0, fmt.Errorf("nodes %v are all at %q: specify one by its ID", found, name)
}

// confirmLoss asks for confirmation before a node is removed, unless the server would reject the removal.
func (s *session) confirmLoss(cmd *cobra.Command, id topology.NodeID) error {
	var now membership.ClusterStatus
	if err := s.admin.GetJSON(cmd.Context(), "/members", &now); err != nil {
		return err
	}

	stay := 0 // the other nodes that are voters
	var known, votes bool
	for _, n := range now.Nodes {
		if n.ID == id {
			known = true
			votes = n.Voter > 0
		} else if n.Voter > 0 {
			stay++
		}
	}
	if last := votes && stay == 0; last || !known {
		return nil // the server rejects the removal
	}

	voters := min(stay, cmp.Or(now.Replicas, stay)) // of each shard
	return cmdkit.Confirm(cmd, fmt.Sprint(id), fmt.Sprintf("Node %d will be removed from the cluster permanently. Remaining nodes: %d. "+
		"A shard can then lose quorum if %d of them fail.", id, stay, topology.FaultTolerance(voters)+1))
}

// follow prints progress updates until the change has ended.
func follow(ctx context.Context, w io.Writer, body io.Reader) error {
	lines := bufio.NewScanner(body)
	for lines.Scan() {
		var n membership.Progress
		switch err := json.Unmarshal(lines.Bytes(), &n); {
		case err != nil:
			return err
		case n.Error != "":
			return errors.New(n.Error)
		case n.End:
			return nil
		}
		fmt.Fprintln(w, n.Text)
	}

	switch err := lines.Err(); {
	case ctx.Err() != nil:
		return errors.New("interrupted before the change was complete: it may still be in progress, and the command is safe to retry")
	case err != nil:
		return fmt.Errorf("lost the connection before the change was complete; retry the command: %w", err)
	}
	return errors.New("the server stopped before the change was complete: retry the command")
}

// printMembers prints a node's view of its cluster.
func printMembers(w io.Writer, now *membership.ClusterStatus) {
	if now.Cluster == (cluster.ID{}) {
		fmt.Fprintf(w, "node %d is a single-node server with %s\n", now.Node, english.Plural(now.Shards, "shard", ""))
		return
	}

	fmt.Fprintf(w, "cluster %s\nshards  %d\n", now.Cluster, now.Shards)
	if now.ControlGroup != nil {
		fmt.Fprintf(w, "control group: %s\n", doctor.DescribeControlGroup(now.ControlGroup))
	}
	fmt.Fprintln(w)

	zone := optionalColumn(slices.ContainsFunc(now.Nodes, func(n membership.MemberStatus) bool { return n.Zone != "" }))
	fmt.Fprintf(w, "NODE\tADDRESS%s\tVOTER\tLEARNER\tLEADER\tUNREACHABLE SINCE\n", zone("ZONE"))
	for _, n := range now.Nodes {
		away := downtime(n.UnreachableSince)
		fmt.Fprintf(w, "%d\t%s%s\t%d\t%d\t%d\t%s\n", n.ID, cmp.Or(n.Address, "-"), zone(n.Zone), n.Voter, n.Learner, n.Leads, away)
	}

	for _, n := range now.Nodes {
		left := n.Voter + n.Learner
		if now.ControlGroup.Has(n.ID) {
			left++
		}

		if n.Problem != "" {
			fmt.Fprintf(w, "\nnode %d is unreachable: %s\n", n.ID, n.Problem)
		}
		if n.Leaves {
			fmt.Fprintf(w, "\nnode %d is moving its replicas to other nodes; %d left\n", n.ID, left)
		}
		if n.FormerID {
			fmt.Fprintf(w, "\nnode %d is a former ID: a later node has its address\n", n.ID)
		} else if n.Replaced {
			fmt.Fprintf(w, "\nnode %d was replaced: other nodes have its replicas; restart it, or run sqsd members remove %[1]d\n", n.ID)
		}
		if n.Gone && left > 0 { // a shard may need its vote in order to leave it
			fmt.Fprintf(w, "\nnode %d was removed but still has %s: keep it running for now\n", n.ID, english.Plural(left, "replica", ""))
		} else if n.Gone {
			fmt.Fprintf(w, "\nnode %d was removed but is still running: stop it\n", n.ID)
		}
	}

	if len(now.Moves) > 0 {
		fmt.Fprintf(w, "\nSHARD\tFROM\tTO\tCOPIED\n")
	}
	for _, m := range now.Moves {
		fmt.Fprintf(w, "%d\t%d\t%d\t%.0f %%\n", m.Shard, m.From, m.To, 100*m.Copied)
	}

	if len(now.Missing) > 0 {
		fmt.Fprintf(w, "\nthis node (%d) is new and stays inactive until it has contacted nodes %v\n", now.Node, now.Missing)
	}
	if now.Waiting > 0 {
		fmt.Fprintf(w, "\nthis node (%d) is joining and is waiting for %s\n", now.Node, english.Plural(now.Waiting, "shard", ""))
	}
	if now.Removed > 0 {
		fmt.Fprintf(w, "\nthis node (%d) was removed from %s, so its view may be stale\n", now.Node, english.Plural(now.Removed, "shard", ""))
	}
}

// downtime formats a cell of the column UNREACHABLE SINCE.
func downtime(since time.Time) string {
	if since.IsZero() {
		return "-"
	}
	return fmt.Sprintf("%s (%v)", since.Format(time.RFC3339), time.Since(since).Round(time.Second))
}
