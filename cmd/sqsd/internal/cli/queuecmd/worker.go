package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/net/http/httpguts"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/dial"
	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/cmd/sqsd/internal/logbuffer"
	"sqsd/cmd/sqsd/internal/worker"
)

type workerFlags struct {
	worker.Config
	service        serviceFlags
	lambda         worker.Lambda
	lambdaURL, url string
	contentType    string
	success        worker.Statuses
	rejections     []string
	allowTaskPaths bool
	retryAfter     time.Duration
}

// worker is the command "sqsd worker".
func (s *session) worker() *cobra.Command {
	var f workerFlags
	cmd := &cobra.Command{
		Use: "worker QUEUE", Short: "Pass a queue's messages to a Lambda function or an HTTP endpoint",
		Long: `Receives messages, passes them to a target, and deletes those that it has handled. --lambda sends batches as
Lambda's SQS trigger does, and --url posts each message as Elastic Beanstalk's daemon does. A circuit breaker
keeps messages in the queue while the target fails. After half their retention period, it lets them become dead
letters if that queue keeps them longer. The worker finishes its calls on SIGTERM or Ctrl+C.

The server and the credentials are chosen as for sqsd queue, but the worker never uses the admin socket. The consumer
policy is sufficient.`,
		Example: "  sqsd worker jobs --lambda http://127.0.0.1:9000 --report-batch-item-failures\n" +
			"  sqsd worker jobs --url http://127.0.0.1:8000/jobs --concurrency 8\n" +
			"  sqsd worker jobs --url https://example.org/jobs --success-status 200-299 --header-file jobs.headers",
		Args: cobra.ExactArgs(1), ValidArgsFunction: s.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			return cmdkit.RunService(cmd, f.service.log.Logger, func(logs *logbuffer.Buffer) error {
				if cmdkit.OwnsProcess(cmd) {
					cmd.SetContext(cmdkit.ReloadOnHangup(cmd.Context(), logs.Logger, "any watched files; changes to flags need a restart"))
				}
				cmd.SetErr(logs)
				f.Logger = logs.Logger
				return s.runWorker(cmd, args, &f)
			})
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&f.lambdaURL, "lambda", "", "`URL` of a function's Invoke API; the default path is "+lambda.InvokePath(emulatedFunction))
	flags.IntVar(&f.BatchSize, "batch-size", lambda.MaxBatchSize, "with --lambda: maximum `number` of messages in an event")
	flags.BoolVar(&f.lambda.ReportBatchItemFailures, "report-batch-item-failures", false,
		"with --lambda: retry only the messages that the response lists in batchItemFailures")
	flags.BoolVar(&f.lambda.AllowEmptyResponse, "allow-empty-response", false,
		"with --lambda: accept a response without a body, as serverless-offline sends")

	flags.StringVar(&f.url, "url", "", "`URL` to post each message to")
	flags.StringVar(&f.contentType, "content-type", "application/json", "with --url: media `type` of the bodies")
	flags.Var(&f.success, "success-status", "with --url: HTTP `statuses` that delete a message, such as 200-299,404")
	flags.BoolVar(&f.allowTaskPaths, "allow-task-paths", false,
		"with --url: post a Beanstalk task to the path that it names; senders can then reach every path of the target")

	flags.StringSliceVar(&f.rejections, "reject-status", strings.Split(worker.DefaultRejections, ","),
		"HTTP `statuses` that blame the message: they count as a receive, until 50 messages in a row open the circuit breaker")
	flags.IntVar(&f.Concurrency, "concurrency", 1, "`number` of concurrent calls")
	cmdkit.DurationVar(flags, &f.Timeout, "timeout", worker.DefaultTimeout, "time limit of a call")
	cmdkit.DurationVar(flags, &f.retryAfter, "retry-after", 0,
		"delay before a failed message is retried (default: the queue's backoff or visibility timeout)")
	cmdkit.DurationVar(flags, &f.MaxHold, "max-hold", worker.MaxTimeout,
		"how long a failing or throttled message is kept from the dead-letter queue, at most")

	f.service.add(flags)
	s.AddEndpointFlag(flags)
	s.AddCAFlag(flags)
	return cmd
}

func (s *session) runWorker(cmd *cobra.Command, args []string, f *workerFlags) (err error) {
	if err := cmp.Or(checkText(cmd, args), f.checkLimits(), f.chooseTarget(cmd.Flags())); err != nil {
		return cmdkit.SeeHelp(cmd, err)
	}
	if f.Headers, err = f.service.watchHeaders(cmd.Context(), f.Logger); err != nil {
		return cmdkit.SeeHelp(cmd, err)
	}

	if err := s.openFor(cmd, args); err != nil {
		return err
	}

	if cmd.Flags().Changed("retry-after") {
		f.RetryAfter = &f.retryAfter
	}
	f.SQS = withConnections(s.sqs, f.Concurrency)
	f.QueueURL = *s.queueURL(args[0])
	f.Reconnect = func(ctx context.Context) (*sqs.Client, error) { return s.reconnect(ctx, f.Concurrency) }
	f.Explain = s.explain
	f.Dial = (&dial.Dialer{Timeout: worker.ConnectTimeout}).DialContext
	f.Metrics = worker.NewMetrics(f.Concurrency)

	stopMetrics, err := f.service.serveMetrics(args[0], f.Metrics, f.Logger)
	if err != nil {
		return err
	}
	defer stopMetrics()

	defer notifySystemd(cmd.Context(), f.Timeout+settleMargin, f.Logger)()
	return s.explain(worker.Run(cmd.Context(), f.Config))
}

// emulatedFunction is the name that AWS's runtime interface emulator gives every function.
const emulatedFunction = "function"

func (f *workerFlags) checkLimits() error {
	switch {
	case f.BatchSize < 1 || f.BatchSize > lambda.MaxBatchSize:
		return fmt.Errorf("--batch-size must be from 1 to %d, not %d", lambda.MaxBatchSize, f.BatchSize)
	case f.Concurrency < 1 || f.Concurrency > worker.MaxConcurrency:
		return fmt.Errorf("--concurrency must be from 1 to %d, not %d", worker.MaxConcurrency, f.Concurrency)
	case f.Timeout <= 0 || f.Timeout > worker.MaxTimeout:
		return fmt.Errorf("--timeout must be above 0s and at most %v, not %v", worker.MaxTimeout, f.Timeout)
	case f.retryAfter < 0 || f.retryAfter > worker.MaxTimeout:
		return fmt.Errorf("--retry-after must be from 0s to %v, not %v", worker.MaxTimeout, f.retryAfter)
	case f.MaxHold < 0 || f.MaxHold > worker.MaxTimeout:
		return fmt.Errorf("--max-hold must be from 0s to %v, not %v", worker.MaxTimeout, f.MaxHold)
	}

	if _, _, err := mime.ParseMediaType(f.contentType); err != nil || !strings.Contains(f.contentType, "/") ||
		!httpguts.ValidHeaderFieldValue(f.contentType) {
		return fmt.Errorf("--content-type must be a media type such as text/plain, not %q", f.contentType)
	}
	return nil
}

func (f *workerFlags) chooseTarget(flags *pflag.FlagSet) (err error) {
	if f.Rejections, err = worker.ParseRejections(strings.Join(f.rejections, ",")); err != nil {
		return fmt.Errorf("--reject-status %w", err)
	}

	switch {
	case (f.lambdaURL == "") == (f.url == ""):
		return errors.New("pass either --lambda URL or --url URL")
	case f.url == "" && flags.Changed("content-type"):
		return errors.New("--content-type requires --url: an event is always JSON")
	case f.url == "" && flags.Changed("success-status"):
		return errors.New("--success-status requires --url: the Invoke API reports success only with 200")
	case f.url == "" && f.allowTaskPaths:
		return errors.New("--allow-task-paths requires --url")
	case f.url == "":
		f.Protocol = f.lambda
		if f.Target, err = parseTarget("--lambda", f.lambdaURL); err == nil && strings.Trim(f.Target.Path, "/") == "" {
			f.Target.Path = lambda.InvokePath(emulatedFunction)
		}
		return err
	case flags.Changed("batch-size") && f.BatchSize != 1, f.lambda != worker.Lambda{}:
		return errors.New("--batch-size, --report-batch-item-failures and --allow-empty-response require --lambda")
	case strings.Contains(f.url, "/2015-03-31/functions/"):
		return errors.New("--url is Lambda's Invoke API, which responds with 200 even if the function fails: use --lambda")
	}

	if f.Target, err = parseTarget("--url", f.url); err != nil {
		return err
	}
	f.Protocol = worker.Beanstalk{ContentType: f.contentType, Success: f.success, AllowTaskPaths: f.allowTaskPaths, Logger: f.Logger}
	f.BatchSize = 1
	return nil
}

// parseTarget does not quote an invalid URL, which may contain a secret.
func parseTarget(flag, text string) (*url.URL, error) {
	u, err := url.Parse(adminclient.WithScheme(strings.TrimSpace(text)))
	if err == nil && u.Port() != "" {
		_, err = strconv.ParseUint(u.Port(), 10, 16)
	}

	isName := !strings.ContainsAny(text, ":/.") && text != "localhost" // probably a function's
	if err != nil || isName || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		return nil, fmt.Errorf("%s must be an HTTP or HTTPS URL, such as http://127.0.0.1:9000", flag)
	}
	return u, nil
}

// withConnections returns a client that keeps n connections open between requests.
func withConnections(client *sqs.Client, n int) *sqs.Client {
	keep := func(t *http.Transport) { t.MaxIdleConns, t.MaxIdleConnsPerHost = n, n }
	return sqs.New(client.Options(), func(o *sqs.Options) {
		switch c := o.HTTPClient.(type) {
		case *awshttp.BuildableClient:
			o.HTTPClient = c.WithTransportOptions(keep, adminclient.UseDialer) // sqs.New may have replaced the dialer
		case *http.Client:
			keep(c.Transport.(*http.Transport))
		}
	})
}
