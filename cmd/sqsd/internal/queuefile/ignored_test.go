package queuefile

import (
	"regexp"
	"strings"
	"testing"
)

// The quoted keys are the user's own names, and the content of policies.
const completeTemplate = `Resources:
  "Failed":
    Type: AWS::SQS::Queue
  "Mail":
    Type: AWS::SQS::Queue
    Properties:
      RedrivePolicy:
        deadLetterTargetArn: !GetAtt Failed.Arn
        maxReceiveCount: 3
      DelaySeconds: 1
  "Orders":
    Type: AWS::SNS::Topic
    Properties:
      Tags:
        - Key: team
          Value: café
      DisplayName: Orders
      Subscription:
        - Protocol: sqs
          Endpoint: !GetAtt Failed.Arn
      TopicName: orders
  "Link":
    Type: AWS::SNS::Subscription
    Properties:
      TopicArn: !Ref Orders
      Protocol: sqs
      Endpoint: !GetAtt Mail.Arn
      RedrivePolicy:
        deadLetterTargetArn: !GetAtt Failed.Arn
      RawMessageDelivery: true
      FilterPolicy: {"kind": [paid]}
  "Policy":
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Mail]
      PolicyDocument: {"Statement": {"Effect": Allow, "Principal": "*", "Action": "sqs:SendMessage"}}
  "Worker":
    Type: AWS::Serverless::Function
    Properties:
      Events:
        "In":
          Type: SNS
          Properties:
            Topic: !Ref Orders
            SqsSubscription: true
            FilterPolicy: {"kind": [paid]}
`

func TestTemplateTyposAreReportedOrHarmless(t *testing.T) {
	read := func(content string) string { return describe(parse("a.yaml", content, Options{}, nil)) }
	complaint, key := regexp.MustCompile(`(?m)^(warning|fault|error):`), regexp.MustCompile(`^[ -]*\w+`)
	want := read(completeTemplate)
	if complaint.MatchString(want) {
		t.Fatal(want)
	}
	start := 0
	for line := range strings.Lines(completeTemplate) {
		for _, typo := range []string{key.ReplaceAllString(line, "${0}x"), "  " + line, "    " + line, strings.TrimPrefix(line, "  ")} {
			if got := read(completeTemplate[:start] + typo + completeTemplate[start+len(line):]); got != want && !complaint.MatchString(got) {
				t.Errorf("%q in place of %q silently gives\n%s", typo, line, got)
			}
		}
		start += len(line)
	}
}
