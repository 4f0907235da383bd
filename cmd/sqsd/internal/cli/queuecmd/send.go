package queuecmd

import (
	"bytes"
	"fmt"
	"io"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/sdkfix"
	"sqsd/wire"
)

// messageFlags are the flags that describe a message to a queue or topic.
type messageFlags struct {
	group, dedup string
	attributes   messageAttributes
}

// addTo registers the flags. kind is "queues" or "topics".
func (m *messageFlags) addTo(cmd *cobra.Command, kind string) {
	m.attributes = messageAttributes{}
	cmd.Flags().StringVar(&m.group, "group", "", "message group `ID` (required for FIFO "+kind+")")
	cmd.Flags().StringVar(&m.dedup, "deduplication-id", "", "message deduplication `ID` (FIFO "+kind+" only)")
	cmd.Flags().Var(m.attributes, "attribute",
		`message attributes, such as kind=order, price:Number=5, key:Binary=aGk= or 'tags:String.Array=["a","b"]'`)
}

// bodyOf returns the second argument, or else standard input.
func bodyOf(cmd *cobra.Command, args []string) (*string, error) {
	if len(args) == 2 {
		return &args[1], nil
	}

	var body string
	var invalid error
	if err := cmdkit.AwaitInput(cmd, func(in io.Reader) { body, invalid = text.Read(in, wire.MaxMessageBytes) }); err != nil {
		return nil, err
	}
	if invalid != nil {
		return nil, fmt.Errorf("the message %w", invalid)
	}
	return &body, nil
}

// optional returns nil for the empty text.
func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

// printValue prints a single value, which JSON output puts under a key.
func (s *session) printValue(cmd *cobra.Command, key, value string) error {
	return s.output.Print(cmd, map[string]string{key: value}, func(w io.Writer) { fmt.Fprintln(w, value) })
}

func (s *session) send() *cobra.Command {
	var m messageFlags
	var delay int32
	cmd := &cobra.Command{
		Use: "send QUEUE [BODY]", Short: "Send a message; without BODY, read it from standard input",
		Example: "  sqsd queue send jobs '{\"id\": 7}'\n  sqsd queue send orders.fifo --group customer-3 < order.json",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			in := &sqs.SendMessageInput{
				QueueUrl: s.queueURL(args[0]), DelaySeconds: delay, MessageGroupId: optional(m.group), MessageDeduplicationId: optional(m.dedup),
				MessageAttributes: map[string]types.MessageAttributeValue{},
			}
			if in.MessageBody, err = bodyOf(cmd, args); err != nil {
				return err
			}
			for name, a := range m.attributes {
				in.MessageAttributes[name] = types.MessageAttributeValue{
					DataType: &a.DataType, StringValue: optional(a.StringValue), BinaryValue: a.BinaryValue,
				}
			}

			var options []func(*sqs.Options)
			if delay == 0 && cmd.Flags().Changed("delay") {
				options = append(options, sqs.WithAPIOptions(sdkfix.EditBody(addZeroDelay)))
			}

			sent, err := s.sqs.SendMessage(cmd.Context(), in, options...)
			if err != nil {
				return err
			}
			return s.printValue(cmd, "messageId", *sent.MessageId)
		},
	}

	m.addTo(cmd, "queues")
	cmd.Flags().Var((*delaySeconds)(&delay), "delay",
		"delivery delay in `seconds`, or a duration such as 2m or 7d; over 15m needs a queue with --max-delay")
	return cmd
}

// addZeroDelay lets a delay of zero override that of the queue. The SDK omits a zero.
func addZeroDelay(request []byte) []byte {
	return bytes.Replace(request, []byte("{"), []byte(`{"DelaySeconds":0,`), 1)
}

func (s *session) publish() *cobra.Command {
	var m messageFlags
	var subject string
	var dryRun bool
	cmd := &cobra.Command{
		Use: "publish TOPIC [MESSAGE]", Short: "Publish a message; without MESSAGE, read it from standard input",
		Long: `Publishes a message; without MESSAGE, it reads standard input.

--dry-run publishes nothing. It shows for each subscription whether its queue would get the message, and otherwise the
filter key, policy or limit that stops it. It needs the permission to read the subscriptions, and does not check the
permission to publish: see sqsd access test.`,
		Example: "  sqsd topic publish orders '{\"id\": 7}' --attribute kind=created\n" +
			"  sqsd topic publish orders --attribute total:Number=250 --dry-run < order.json",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			in := &sns.PublishInput{
				Subject: optional(subject), MessageGroupId: optional(m.group), MessageDeduplicationId: optional(m.dedup),
				MessageAttributes: map[string]snstypes.MessageAttributeValue{},
			}
			if in.TopicArn, err = s.topicARN(cmd.Context(), args[0]); err != nil {
				return err
			}
			if in.Message, err = bodyOf(cmd, args); err != nil {
				return err
			}

			if dryRun {
				return s.predictPublish(cmd, in, m.attributes)
			}

			for name, a := range m.attributes {
				in.MessageAttributes[name] = snstypes.MessageAttributeValue{
					DataType: &a.DataType, StringValue: optional(a.StringValue), BinaryValue: a.BinaryValue,
				}
			}
			published, err := s.sns.Publish(cmd.Context(), in)
			if err != nil {
				return err
			}
			return s.printValue(cmd, "messageId", *published.MessageId)
		},
	}

	m.addTo(cmd, "topics")
	cmd.Flags().StringVar(&subject, "subject", "", "subject `text` in the envelope")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show which queues would get the message, and why the others would not")
	return cmd
}
