package queuecmd

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/server/clients"
	"sqsd/wire/httpapi"
)

const clientsHelp = `
A client is a user at one address with one SDK. The busiest come first. The rate is that of the last 30 seconds.
A name that ends in * selects all queues and topics with that prefix, even those that could not be created.

Nodes keep their clients in memory for a day, and forget them when they restart.
You need the permission sqs:ListQueueTags for a queue, and sns:ListTagsForResource for a topic.`

func (s *session) queueClients() *cobra.Command {
	return &cobra.Command{
		Use: "clients QUEUE", Short: "Show who uses a queue", Args: cobra.ExactArgs(1),
		Long:    "Shows the recent producers, consumers and other clients of a queue, at all nodes.\n" + clientsHelp,
		Example: "  sqsd queue clients jobs\n  sqsd queue clients 'shop-*'",
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.showClients(cmd, args[0], &httpapi.ClientsRequest{Queue: args[0]})
		},
	}
}

func (s *session) topicClients() *cobra.Command {
	return &cobra.Command{
		Use: "clients TOPIC", Short: "Show who publishes to a topic", Args: cobra.ExactArgs(1),
		Long:    "Shows the recent publishers and other clients of a topic, at all nodes.\n" + clientsHelp,
		Example: "  sqsd topic clients orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.showClients(cmd, args[0], &httpapi.ClientsRequest{Topic: args[0]})
		},
	}
}

func (s *session) showClients(cmd *cobra.Command, name string, req *httpapi.ClientsRequest) error {
	if name == "" {
		return errors.New("the name is empty; use '*' for all queues and topics")
	}

	prefix, isPrefix := strings.CutSuffix(name, "*")
	if isPrefix {
		req = &httpapi.ClientsRequest{Prefix: prefix}
	}

	var report clients.Report
	if err := s.callExtension(cmd.Context(), req.Action(), req, &report); errors.Is(err, errNoExtensions) {
		return fmt.Errorf("%s does not record its clients: it is not sqsd, or runs an older release", s.server(s.Endpoint))
	} else if err != nil {
		return err
	}

	if req.Queue != "" && len(report.Clients) == 0 { // a misspelled name must not look like an abandoned queue
		// Unlike GetQueueUrl, a listing does not make this command a client of the queue.
		page, err := s.sqs.ListQueues(cmd.Context(), &sqs.ListQueuesInput{QueueNamePrefix: &req.Queue, MaxResults: new(int32(1))})
		if err == nil && first(namesOf(page.QueueUrls)) != req.Queue {
			return fmt.Errorf("queue %s does not exist", req.Queue)
		}
	}

	for _, missing := range report.Missing {
		s.leaveUndone(cmd, missing.String())
	}
	return s.output.Print(cmd, report, func(w io.Writer) { printClients(w, &report, isPrefix) })
}

// printClients prints a report as a table. withNames, for a report on a prefix, adds each client's number of names and its latest name.
func printClients(w io.Writer, report *clients.Report, withNames bool) {
	span := func(d time.Duration) string { return d.Round(time.Second).String() }
	if len(report.Clients) == 0 {
		fmt.Fprintln(w, "No recent clients.", report.Summary(span))
		return
	}

	namesHead := ""
	if withNames {
		namesHead = "NAMES\t"
	}
	fmt.Fprintf(w, "USER\tADDRESS\tSDK\tROLE\tREQUESTS/S\tERRORS\tWAITING\t%sLAST REQUEST\tLAST ERROR\n", namesHead)

	for _, c := range report.Clients {
		names := ""
		last := span(report.Now.Sub(c.LastRequest)) + " ago: " + c.LastAction
		failure := "-"
		if withNames {
			names = fmt.Sprintf("%d\t", c.Names)
			last += " " + c.LastName
		}
		if c.LastError != "" {
			failure = span(report.Now.Sub(c.LastErrorAt)) + " ago: " + c.LastError
		}

		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%.1f\t%d\t%d\t%s%s\t%s\n", text.Escape(c.User), text.Escape(c.Address), text.Escape(c.Software()),
			c.Role(), c.Rate, c.Errors, c.Waiting, names, text.Escape(last), text.Escape(failure))
	}

	if report.Omitted > 0 {
		fmt.Fprintf(w, "and %s\n", english.Plural(report.Omitted, "less busy client", ""))
	}
	fmt.Fprintf(w, "\n%s\n", report.Summary(span))
}
