package sqsdtest_test

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"sqsd/cmd/sqsd/sqsdtest"
)

func TestConfigOverridesTheEnvironmentForEveryService(t *testing.T) {
	for _, suffix := range []string{"", "_SQS", "_SNS", "_STS"} {
		t.Setenv("AWS_ENDPOINT_URL"+suffix, "https://aws.invalid")
	}
	s := sqsdtest.Start(t)
	for service, endpoint := range map[string]*string{
		"SQS": sqs.NewFromConfig(s.Config()).Options().BaseEndpoint,
		"SNS": sns.NewFromConfig(s.Config()).Options().BaseEndpoint,
		"STS": sts.NewFromConfig(s.Config()).Options().BaseEndpoint,
	} {
		if got := aws.ToString(endpoint); got != s.URL() {
			t.Errorf("the %s endpoint is %q, want %s", service, got, s.URL())
		}
	}
}
