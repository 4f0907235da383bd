package cli

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"text/tabwriter"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

// session holds the clients and the output format of a command.
type session struct {
	target
	output format

	admin     adminClient
	sqs       *sqs.Client // nil for all but "sqsd queue", "sqsd topic" and "sqsd worker"
	keyless   bool        // no credentials were found
	viaSocket bool        // SQS and SNS requests use the admin socket
	// lacksExtensions is set once the server has rejected the names of the attributes that SQS does not have.
	lacksExtensions atomic.Bool

	references map[wire.Resource]reference // the queues and topics that were given by URL or ARN
	forTopics  bool                        // the command belongs to "sqsd topic"
	forExport  bool                        // the command reads from servers that need not be sqsd
	forWorker  bool                        // the command is an application, which never uses the admin socket
	region     string                      // of the topic's ARN, if given: SNS rejects a request that is signed for another

	sns         *sns.Client
	snsEndpoint string

	// What peeks have learned from a server in test mode.
	clockLead time.Duration
	timelines map[string]timeline.Timeline // by message ID
}

// subcommands returns all subcommands. admin is the default address of the admin endpoint.
func subcommands(admin string) []*cobra.Command {
	s := &session{references: map[wire.Resource]reference{}}
	s.admin = adminClient{target: &s.target, usual: usualPlaces, defaultURL: "http://" + admin}
	return []*cobra.Command{
		s.queue(), s.topic(), s.worker(), s.user(), s.key(), s.access(), s.members(), s.shards(),
		s.health(), s.status(), s.doctor(), s.safeToStop(), s.trace(),
		s.backup(), s.backups(), s.importFile(), s.recoverShards(), export(), s.check(), cert(),
	}
}

// addFlags declares the flags that most commands have.
func (s *session) addFlags(flags *pflag.FlagSet) {
	s.admin.addFlags(flags)
	s.outputFlag(flags)
}

// group makes a command that only has subcommands.
func group(cmd *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.AddCommand(commands...)
	return cmd
}

// format is how a command prints.
type format string

func (s *session) outputFlag(flags *pflag.FlagSet) {
	s.output = "text"
	flags.VarP(&s.output, "output", "o", "output `format`: text or json")
}

// Set is part of [pflag.Value], as are the other methods.
func (f *format) Set(text string) error {
	if text != "text" && text != "json" {
		return errors.New("must be text or json")
	}
	*f = format(text)
	return nil
}

func (f *format) String() string { return string(*f) }

// Type shows in the help.
func (f *format) Type() string { return "string" }

// print writes a value as JSON, or as the table that write writes. It escapes control characters, but write must pass fields that can
// contain tabs or line feeds through [text.Escape].
func (s *session) print(cmd *cobra.Command, value any, write func(w io.Writer)) error {
	out := cmd.OutOrStdout()
	if s.output == "json" {
		encoded, err := json.Marshal(value, json.Deterministic(true), jsontext.Multiline(true))
		if err == nil {
			_, err = fmt.Fprintf(text.EscapingWriter(out), "%s\n", encoded)
		}
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	write(text.EscapingWriter(table))
	return table.Flush()
}

// watched gives a command the flag --watch, with which it shows its result again and again.
func watched(cmd *cobra.Command) *cobra.Command {
	var watch bool
	var every time.Duration
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh the output until interrupted")
	durationVar(cmd.Flags(), &every, "every", 2*time.Second, "refresh interval for --watch")
	show := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for watch {
			fmt.Fprint(cmd.OutOrStdout(), "\x1b[H\x1b[2J") // the top left of an empty screen
			if err := show(cmd, args); err != nil && err != exitUnhealthy {
				return err
			}
			if !pause(cmd.Context(), every) {
				return nil
			}
		}
		return show(cmd, args)
	}
	return cmd
}

// confirm prints a warning and requires the user to type the name of what will be deleted.
func confirm(cmd *cobra.Command, name, loss string) error {
	fmt.Fprintf(cmd.OutOrStdout(), "%s\nType %s to confirm: ", loss, name)
	var answer string
	fmt.Fscanln(cmd.InOrStdin(), &answer)
	if answer != name {
		return errors.New("not confirmed, so nothing was changed; use --yes to skip the prompt")
	}
	return nil
}

// warn prints a warning on standard error.
func warn(cmd *cobra.Command, warning string) {
	fmt.Fprintln(cmd.ErrOrStderr(), "Warning:", text.Escape(warning))
}
