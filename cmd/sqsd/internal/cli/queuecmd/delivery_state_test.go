package queuecmd

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/wire"
)

// startBusy starts a server whose queue "jobs" has three messages, and receives as many of them as its flags allow.
func startBusy(t *testing.T, flags string) *fileServer {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs "+flags, "!Warning")
	for range 3 {
		s.wantSaid(t, true, "queue send jobs m", "-")
	}
	succeeded(s.sqs.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: s.queueURL("jobs"), MaxNumberOfMessages: 10}))
	return s
}

const failAtOnce = "--retry-backoff 10m --set VisibilityTimeout=0"

func TestCommandsSayWhyAQueueDoesNotDeliverUntilItDoes(t *testing.T) {
	for name, c := range map[string]struct{ flags, text, remedy string }{
		"delivery_rate": {"--delivery-rate 1/h", "at its delivery rate", "queue set jobs --delivery-rate off"},
		"max_in_flight": {"--max-in-flight 2", "at its in-flight limit", "queue set jobs --max-in-flight 3"},
		"backoff":       {failAtOnce, "waiting for retries", "queue retry jobs"},
	} {
		t.Run(name, func(t *testing.T) {
			s := startBusy(t, c.flags)
			want := func(not string) {
				for _, command := range []string{"queue list", "queue show jobs", "status"} {
					s.wantSaid(t, true, command, not+c.text)
					s.wantSaid(t, true, command+" -o json", not+`"blockedBy": "`+name)
				}
			}
			want("")
			s.wantSaid(t, true, c.remedy, "!Warning")
			want("!")
		})
	}
}

func TestFullLimitSuggestsDelayedRetriesUntilTheyAreSet(t *testing.T) {
	for flags, not := range map[string]string{"": "", " --visibility-change retry": "!"} {
		s := startBusy(t, "--max-in-flight 2"+flags)
		for _, command := range []string{"queue show jobs", "status"} {
			s.wantSaid(t, true, command, "sqsd queue set jobs --max-in-flight")
			s.wantSaid(t, true, command, not+"add --visibility-change retry")
		}
	}
}

func TestCommandsNameShortPollsUntilTheNextDelivery(t *testing.T) {
	s := startBusy(t, "--delivery-rate 1/min --set VisibilityTimeout=1h")
	poll := &sqs.ReceiveMessageInput{QueueUrl: s.queueURL("jobs")}
	succeeded(s.sqs.ReceiveMessage(t.Context(), poll))
	moreTokens := map[string]string{wire.DeliveryRateTag: "1/min burst=3"}
	succeeded(s.sqs.TagQueue(t.Context(), &sqs.TagQueueInput{QueueUrl: poll.QueueUrl, Tags: moreTokens}))
	for _, command := range []string{"queue show jobs", "status", "doctor"} {
		s.wantSaid(t, true, command, "ReceiveMessageWaitTimeSeconds=20")
	}
	succeeded(s.sqs.ReceiveMessage(t.Context(), poll))
	s.wantSaid(t, true, "status", "!short poll")
}

func TestCommandsNameBlockedGroups(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs.fifo", "!Warning")
	url := s.queueURL("jobs.fifo")
	for _, body := range []string{"a", "b"} {
		send := &sqs.SendMessageInput{QueueUrl: url, MessageBody: &body, MessageDeduplicationId: &body, MessageGroupId: new("g")}
		succeeded(s.sqs.SendMessage(t.Context(), send))
	}
	succeeded(s.sqs.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url}))
	for _, command := range []string{"queue list", "queue show jobs.fifo", "status"} {
		s.wantSaid(t, true, command, "an earlier message in each FIFO group")
	}
}

func TestCommandsTellBackoffFromInFlight(t *testing.T) {
	s := startBusy(t, failAtOnce)
	s.wantSaid(t, true, "queue send jobs held", "-")
	succeeded(s.sqs.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: s.queueURL("jobs"), VisibilityTimeout: 600}))
	s.wantSaid(t, true, "queue list", "B - 3 in backoff")
	s.wantSaid(t, true, "status", "4 in flight (3 of them in backoff)")
	s.wantSaid(t, true, "queue peek jobs", "4 in flight for")
	s.wantSaid(t, true, "queue peek jobs --state in-flight", "3 in backoff for")
	s.wantSaid(t, true, "queue peek jobs --state in-backoff", "3 in backoff for")
	s.wantSaid(t, true, "queue peek jobs --state in-backoff", "!held")
}

func TestRetrySaysHowManyMessagesWaited(t *testing.T) {
	s := startBusy(t, failAtOnce)
	s.wantSaid(t, true, "queue retry jobs", "ended the backoff of 3 messages")
	s.wantSaid(t, true, "queue list", "jobs 3 0 0")
	s.wantSaid(t, true, "queue retry jobs", "no messages are in backoff")
	s.wantSaid(t, false, "queue retry absent", "does not exist")
}

func TestExportHasTheLimitsOnlyAsTags(t *testing.T) {
	s := startBusy(t, failAtOnce+" --delivery-rate 14/s --max-in-flight 5")
	list, warnings := s.run(t, "export", "--admin", s.Endpoint)
	if got, more := s.apply(t, list, "--admin", s.Endpoint); got+warnings+more != "" {
		t.Errorf("exporting said %q, and applying %q and %q", warnings, got, more)
	}
	s.wantSaid(t, true, "queue export", "tags: sqsd:delivery-rate: 14/s sqsd:max-in-flight:")
}
