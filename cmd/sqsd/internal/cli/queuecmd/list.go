package queuecmd

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/wire"
)

// listedQueue is one row of "sqsd queue list".
type listedQueue struct {
	messageCounts `json:",inline"`
	Bytes         *uint64 `json:"bytes,omitzero"` // nil if the size is unknown
	MaxBytes      uint64  `json:"maxBytes,omitzero"`
}

func (s *session) list() *cobra.Command {
	return cmdkit.Watched(&cobra.Command{
		Use:   "list [PREFIX]",
		Short: "List queues and their message counts",
		Long: `Lists queues and their message counts. If the admin API is reachable, it also shows their sizes and size limits,
which the SQS API does not report.`,
		Example: "  sqsd queue list --watch\n  sqsd queue list jobs- --output json",
		Args:    cobra.MaximumNArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return s.listQueues(cmd, listPrefix(args)) },
	})
}

// listPrefix accepts a prefix as policies and quotas spell it.
func listPrefix(args []string) string { return strings.TrimSuffix(first(args), "*") }

// warnOfDenied reports the rows that a list omits, such as those of other teams.
func warnOfDenied(cmd *cobra.Command, denied int, kind wire.Kind) {
	if denied > 0 {
		cmdkit.Warn(cmd, fmt.Sprintf("the list omits %s that you may not read", english.Plural(denied, kind.String(), "")))
	}
}

// listQueues prints each page at once, so that the first queues show soon.
func (s *session) listQueues(cmd *cobra.Command, prefix string) error {
	checkRate := s.blockerChecker(cmd.Context())
	var sizes map[string]*admin.Queue
	pages := sqs.NewListQueuesPaginator(s.sqs, &sqs.ListQueuesInput{QueueNamePrefix: &prefix, MaxResults: aws.Int32(perPage)})

	for first := true; pages.HasMorePages(); first = false {
		page, err := pages.NextPage(cmd.Context())
		if err != nil {
			return err
		}
		counts, denied, err := s.count(cmd.Context(), namesOf(page.QueueUrls))
		if err != nil {
			return err
		}

		warnOfDenied(cmd, denied, wire.QueueKind)
		if first && len(counts) > 0 {
			sizes = s.queueSizes(cmd.Context())
		}

		rows := make([]listedQueue, len(counts))
		for i, c := range counts {
			checkRate(&c)
			rows[i].messageCounts = c
			if q := sizes[c.Name]; q != nil {
				rows[i].Bytes = &q.Bytes
				rows[i].MaxBytes = q.MaxBytes
			}
		}

		if err := s.output.Print(cmd, rows, func(w io.Writer) { printQueues(w, rows, first, len(sizes) > 0) }); err != nil {
			return err
		}
	}
	return nil
}

// queueSizes returns the named queues of the admin API, or all without a name. It returns none if the API is unreachable.
func (s *session) queueSizes(ctx context.Context, names ...string) map[string]*admin.Queue {
	ctx, cancel := context.WithTimeout(ctx, cmdkit.AdviceTimeout)
	defer cancel()

	query := url.Values{"name": names, "partial": {"true"}, "ages": {"false"}, "limit": {fmt.Sprint(math.MaxInt32)}}
	var all []admin.Queue
	_ = s.admin.GetJSON(ctx, "/queues?"+query.Encode(), &all)

	byName := make(map[string]*admin.Queue, len(all))
	for i := range all {
		byName[all[i].Name] = &all[i]
	}
	return byName
}

// printQueues pads its columns, so that they line up across pages.
func printQueues(w io.Writer, queues []listedQueue, withHeading, withSizes bool) {
	printRow := func(name string, visible, inFlight, delayed any, size, limit string, notes []string) {
		last := fmt.Sprintf("%-7v  ", delayed)
		if withSizes {
			last += fmt.Sprintf("%-9s  %-9s  ", size, limit)
		}
		fmt.Fprintf(w, "%-40s\t%-7v\t%-9v\t%s\n", name, visible, inFlight, strings.TrimSpace(last+strings.Join(notes, "; ")))
	}

	if withHeading {
		printRow("QUEUE", "VISIBLE", "IN FLIGHT", "DELAYED", "SIZE", "LIMIT", nil)
	}
	for _, q := range queues {
		if q.Name == "" {
			continue
		}

		size := "-"
		limit := "-"
		notes := q.notes()
		if q.Bytes != nil {
			size = sizeCell(*q.Bytes)
		}
		if q.MaxBytes > 0 {
			limit = sizeCell(q.MaxBytes)
			if *q.Bytes >= q.MaxBytes {
				notes = append(notes, "at its size limit")
			}
		}

		printRow(q.Name, q.Visible, q.InFlight, q.Delayed, size, limit, notes)
	}
}

// sizeCell has no space, so that scripts can split a row into fields.
func sizeCell(bytes uint64) string {
	return strings.ReplaceAll(humanize.IBytes(bytes), " ", "")
}
